package plan

import (
	"slices"
	"strings"
)

// Probe is a run that must be made before a plan can be built.
type Probe struct {
	Purpose string
	Sets    []string
	// Saturates has the backlog topped up until the rate is level. A rate below ExpectedRate would be a surprise.
	Saturates    bool
	ExpectedRate float64
}

// Key is equal for two probes only if the second would add nothing to the first.
func (p *Probe) Key() string { return p.Purpose + ": " + strings.Join(p.Sets, " ") }

// Unshortened returns the probe at full length, for a service whose delays are too short to be
// scaled down. It returns nil if the probe is not shortened.
func (p *Probe) Unshortened() *Probe {
	const fullLength = "topology.time_scale=1"
	isScale := func(set string) bool { return strings.HasPrefix(set, "topology.time_scale=") }
	if !slices.ContainsFunc(p.Sets, isScale) || slices.Contains(p.Sets, fullLength) {
		return nil
	}
	return &Probe{Purpose: p.Purpose + ", with the service's own delays", Sets: append(slices.Clone(p.Sets), fullLength)}
}

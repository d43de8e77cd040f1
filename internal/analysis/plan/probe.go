package plan

import (
	"slices"
	"strings"
)

// Probe is a run that must be made before a plan can be built.
type Probe struct {
	Purpose string
	Sets    []string
}

// Unshortened returns the probe at full length, for a service whose delays are too short to be
// scaled down. It returns nil if the probe is not shortened.
func (p *Probe) Unshortened() *Probe {
	const fullLength = "topology.time_scale=1"
	isScale := func(set string) bool { return strings.HasPrefix(set, "topology.time_scale=") }
	if !slices.ContainsFunc(p.Sets, isScale) || slices.Contains(p.Sets, fullLength) {
		return nil
	}
	return &Probe{p.Purpose + ", with the service's own delays", append(slices.Clone(p.Sets), fullLength)}
}

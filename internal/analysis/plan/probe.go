package plan

import (
	"slices"
	"strings"
)

// Probe is a run that must be made before a plan can be built.
type Probe struct {
	Purpose string
	Sets    []string
	// Saturates means that the run tops up its backlog until the throughput stops changing. It waits longer for that
	// while the throughput is below ExpectedRate, in messages per second.
	Saturates    bool
	ExpectedRate float64
}

// Key identifies a probe by its purpose and settings. Two probes with the same key measure the same thing.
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

package plan

import (
	"slices"
	"strings"
)

// Probe is a run that a plan lacks.
type Probe struct {
	Purpose string
	Sets    []string
}

// Unshortened returns the probe without its time scale, which a service's delays may be too short for, or nil if it has none.
func (p *Probe) Unshortened() *Probe {
	const fullLength = "topology.time_scale=1"
	isScale := func(set string) bool { return strings.HasPrefix(set, "topology.time_scale=") }
	if !slices.ContainsFunc(p.Sets, isScale) || slices.Contains(p.Sets, fullLength) {
		return nil
	}
	return &Probe{p.Purpose + ", with the service's own delays", append(slices.Clone(p.Sets), fullLength)}
}

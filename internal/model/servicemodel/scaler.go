package servicemodel

import (
	"math"
	"slices"

	"spillway/internal/model"
)

// autoscaler simulates the Kubernetes autoscaler under a scaling rule.
type autoscaler struct {
	rule             *model.Scaler
	outage           Outage
	wanted, replicas []int // instances that the rule wanted and that it set, in each period so far
}

// readyInstances applies the rule up to now, and returns the instances that consume. One that is
// added during the outage starts only after it.
func (a *autoscaler) readyInstances(now, queued float64) int {
	rule := a.rule
	for len(a.replicas) <= int(now/model.ScalerPeriod) {
		a.scale(queued)
	}

	addedBy := now - rule.StartSeconds // an instance consumes if it was added by then
	if a.outage.For > 0 && now >= a.outage.From && addedBy <= a.outage.End() {
		addedBy = a.outage.From - rule.StartSeconds
	}

	if addedBy < 0 {
		return rule.Min
	}
	return slices.Min(a.replicas[int(addedBy/model.ScalerPeriod):])
}

// scale sets the replicas of the next period, as Kubernetes does. It scales up at once but by a
// limited step, and down only to the most that it has wanted within model.ScalerWindow.
func (a *autoscaler) scale(queued float64) {
	rule := a.rule
	current := rule.Min
	if n := len(a.replicas); n > 0 {
		current = a.replicas[n-1]
	}

	wanted := int(min(float64(rule.Max), math.Ceil(queued/float64(rule.Target))))
	if ratio := queued / float64(rule.Target*current); math.Abs(ratio-1) <= model.ScalerTolerance {
		wanted = current
	}

	a.wanted = append(a.wanted, max(rule.Min, wanted))
	if wanted > current {
		a.replicas = append(a.replicas, min(wanted, model.MostInstancesAfter(current)))
		return
	}

	windowStart := max(0, len(a.wanted)-int(model.ScalerWindow/model.ScalerPeriod))
	a.replicas = append(a.replicas, min(current, slices.Max(a.wanted[windowStart:])))
}

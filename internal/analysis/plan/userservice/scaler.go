package userservice

import (
	"cmp"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/result"
)

// The defaults of Kubernetes' autoscaler, which KEDA drives (its manual, "Horizontal Pod
// Autoscaling"). In each period it may double the instances or add scalerMinStep, and it keeps the
// highest number that it wanted within scalerWindow.
const (
	scalerPeriod    = 15.0 // seconds
	scalerWindow    = 300.0
	scalerTolerance = 0.1
	scalerMinStep   = 4
)

// defaultStartTime is how long a new instance needs until it consumes, with its scheduling and its image.
const defaultStartTime = time.Minute

// autoscaler simulates a rule.
type autoscaler struct {
	rule             *plan.Scaler
	outage           Outage
	wanted, replicas []int // for each period so far
}

// readyInstances applies the rule up to now, and returns the instances that consume. One that is
// added during the outage starts only after it.
func (a *autoscaler) readyInstances(now, queued float64) int {
	rule := a.rule
	for len(a.replicas) <= int(now/scalerPeriod) {
		current := rule.Min
		if n := len(a.replicas); n > 0 {
			current = a.replicas[n-1]
		}
		wanted := int(min(float64(rule.Max), math.Ceil(queued/float64(rule.Target))))
		if math.Abs(queued/float64(rule.Target*current)-1) <= scalerTolerance {
			wanted = current
		}
		a.wanted = append(a.wanted, max(rule.Min, wanted))
		kept := slices.Max(a.wanted[max(0, len(a.wanted)-int(scalerWindow/scalerPeriod)):])
		a.replicas = append(a.replicas, max(min(current, kept), min(wanted, max(2*current, current+scalerMinStep))))
	}
	addedBy := now - rule.StartSeconds
	if a.outage.For > 0 && now >= a.outage.From && addedBy <= a.outage.end() {
		addedBy = a.outage.From - rule.StartSeconds
	}
	if addedBy < 0 {
		return rule.Min
	}
	return slices.Min(a.replicas[int(addedBy/scalerPeriod):])
}

// searchScaler returns the cheapest rule that meets the objectives with up to the instances of the
// fixed fleet. It prefers the lowest minimum, and then the largest target. The last minimum that it
// tries is the fixed fleet.
func searchScaler(m *Model, w *workload, fixed Scenario) (plan.Scaler, error) {
	n := fixed.Instances
	fewest := fewestInstances(func(k int) bool {
		return k == n || plan.MaxUtilisation*m.curve.capacity(k) >= (1+plan.MinMargin)*w.lowest
	})
	scenarios := []Scenario{fixed}
	if outage := fixed.Outage.For; outage > 0 { // the most harm may now be done before the instances have followed the load
		beforeScaling := atWorstMoments(fixed, max(m.curve.capacity(fewest), w.after))
		scenarios = slices.Concat(w.scenarios(m, fixed.Capacity, outage), scenarios, beforeScaling, w.scenarios(m, fixed.Capacity, 0))
		scenarios = slices.CompactFunc(scenarios, func(a, b Scenario) bool { return a.Outage == b.Outage })
	}
	rule := plan.Scaler{Max: n, StartSeconds: cmp.Or(w.req.StartTime, defaultStartTime).Seconds()}
	for i := range scenarios {
		scenarios[i].Instances = n
		scenarios[i].Scaler = &rule
	}
	const inProgress = 4 // the target must exceed what a busy instance holds, or the fleet never shrinks
	each := m.curve.perInstance(n)
	spareSeconds := ageObjective(w.req) - fixed.Outage.For
	for _, rule.Min = range slices.Compact([]int{fewest, (3*fewest + n) / 4, (fewest + n) / 2, (fewest + 3*n) / 4, n}) {
		for _, divisor := range []float64{4, 12, 36} {
			rule.Target = int(math.Ceil(plan.RoundedUp(each * max(inProgress*m.attempts.latency, spareSeconds/divisor))))
			rule.TargetSeconds = float64(rule.Target) / each
			worst, err := predictWorst(m, w.req, scenarios)
			rule.OldestSeconds = result.OrZero(worst.OldestAgeMaxSeconds)
			if err != nil || meets(w.req, &worst) {
				return rule, err
			}
		}
	}
	return rule, nil
}

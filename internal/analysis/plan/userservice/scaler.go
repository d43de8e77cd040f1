package userservice

import (
	"cmp"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/plan"
)

// defaultStartTime is how long a new instance needs until it consumes, with its scheduling and its
// image.
const defaultStartTime = time.Minute

// autoscaler simulates the Kubernetes autoscaler under a scaling rule.
type autoscaler struct {
	rule             *plan.Scaler
	outage           Outage
	wanted, replicas []int // instances that the rule wanted and that it set, in each period so far
}

// readyInstances applies the rule up to now, and returns the instances that consume. One that is
// added during the outage starts only after it.
func (a *autoscaler) readyInstances(now, queued float64) int {
	rule := a.rule
	for len(a.replicas) <= int(now/plan.ScalerPeriod) {
		a.scale(queued)
	}
	addedBy := now - rule.StartSeconds // an instance consumes if it was added by then
	if a.outage.For > 0 && now >= a.outage.From && addedBy <= a.outage.end() {
		addedBy = a.outage.From - rule.StartSeconds
	}
	if addedBy < 0 {
		return rule.Min
	}
	return slices.Min(a.replicas[int(addedBy/plan.ScalerPeriod):])
}

// scale sets the replicas of the next period, as Kubernetes does. It scales up at once but by a
// limited step, and down only to the most that it has wanted within plan.ScalerWindow.
func (a *autoscaler) scale(queued float64) {
	rule := a.rule
	current := rule.Min
	if n := len(a.replicas); n > 0 {
		current = a.replicas[n-1]
	}
	wanted := int(min(float64(rule.Max), math.Ceil(queued/float64(rule.Target))))
	if ratio := queued / float64(rule.Target*current); math.Abs(ratio-1) <= plan.ScalerTolerance {
		wanted = current
	}
	a.wanted = append(a.wanted, max(rule.Min, wanted))
	if wanted > current {
		a.replicas = append(a.replicas, min(wanted, plan.MostInstancesAfter(current)))
		return
	}
	windowStart := max(0, len(a.wanted)-int(plan.ScalerWindow/plan.ScalerPeriod))
	a.replicas = append(a.replicas, min(current, slices.Max(a.wanted[windowStart:])))
}

// everydayShare is the share of the age objective that the everyday wait must stay below.
const everydayShare = 0.1

// searchScaler returns the cheapest autoscaling rule with up to n instances that meets the
// objectives and keeps the everyday wait short. speed is a factor on the measured capacity. It
// prefers the lowest minimum, and then the largest target. The last minimum that it tries is n,
// which is a fixed fleet.
func searchScaler(m *Model, w *workload, n int, speed float64) (plan.Scaler, error) {
	fewest := fewestInstances(func(k int) bool {
		return k == n || plan.MaxUtilisation*m.curve.capacityOf(k) >= (1+m.curve.margin)*w.LowestRate
	})
	rule := plan.Scaler{Max: n, StartSeconds: cmp.Or(w.req.StartTime, defaultStartTime).Seconds()}
	scenarios := scalerScenarios(m, w, &rule, fewest, speed) // they point to rule, which the loop below changes
	everyday, err := newEverydayWaitPredictor(m, w, scenarios[0], speed)
	if err != nil {
		return rule, err
	}
	instanceRate := m.curve.busiestInstanceRate(n)
	// The minimum rises from fewest to n in four equal steps.
	for _, minimum := range slices.Compact([]int{fewest, (3*fewest + n) / 4, (fewest + n) / 2, (fewest + 3*n) / 4, n}) {
		for _, target := range targetsToTry(m, w.req, instanceRate) {
			rule.Min = minimum
			rule.Target = target
			rule.TargetSeconds = float64(target) / instanceRate
			wait, err := everyday.predictFor(&rule)
			rule.EverydaySeconds = &wait
			if err != nil || rule.Min == n {
				return rule, err
			}
			if wait >= everydayShare*w.req.AgeObjective() {
				continue
			}
			if met, err := allMeet(m, w.req, scenarios); met || err != nil {
				return rule, err
			}
		}
	}
	return rule, nil
}

// targetsToTry returns values for Scaler.Target, the largest first. A target is what one instance
// handles in a certain wait, at instanceRate messages per second. The factors are chosen, not
// derived; searchScaler simulates each target.
func targetsToTry(m *Model, req *plan.Request, instanceRate float64) (targets []int) {
	// The target must exceed what a busy instance holds, or the fleet never shrinks.
	shortestWait := 4 * m.attempts.latency
	leftAfterOutage := req.AgeObjective() - req.Outage.Seconds()
	everydayLimit := everydayShare * req.AgeObjective()
	longestWait := min(leftAfterOutage/4, everydayLimit/2)
	for _, wait := range []float64{longestWait, longestWait / 3, longestWait / 9} {
		messages := instanceRate * max(shortestWait, wait)
		targets = append(targets, int(math.Ceil(plan.RoundedUp(messages))))
	}
	return slices.Compact(targets)
}

// scalerScenarios returns the scenarios that a rule must meet. The first has no outage.
func scalerScenarios(m *Model, w *workload, rule *plan.Scaler, fewest int, speed float64) []Scenario {
	capacity := speed * m.curve.capacityOf(rule.Max)
	scenarios := w.worstCaseScenarios(m, capacity, 0)
	if outage := w.req.Outage.Seconds(); outage > 0 {
		worst := w.worstCaseScenarios(m, capacity, outage)
		// With an autoscaler, an outage may do the most harm before the instances have followed the
		// load.
		beforeScaling := atWorstMoments(worst[0], max(m.curve.capacityOf(fewest), w.RateAfter))
		scenarios = slices.CompactFunc(slices.Concat(scenarios, worst, beforeScaling), func(a, b Scenario) bool { return a.Outage == b.Outage })
	}
	for i := range scenarios {
		scenarios[i].Instances = rule.Max
		scenarios[i].Scaler = rule
	}
	return scenarios
}

// everydayWaitPredictor predicts how long messages wait under a rule while nothing is wrong.
type everydayWaitPredictor struct {
	model    *Model
	speed    float64
	noOutage Scenario
	// everydaySamples holds the indexes of the samples at which even the fixed fleet has hardly
	// any backlog. It is set only for a daily curve or a recording, and not for a peak.
	everydaySamples []int
}

func newEverydayWaitPredictor(m *Model, w *workload, noOutage Scenario, speed float64) (*everydayWaitPredictor, error) {
	noOutage.FailShare = 0 // the rule has no influence on retry delays
	noOutage.Scaler = nil
	e := &everydayWaitPredictor{model: m, speed: speed, noOutage: noOutage}
	if w.req.Day == nil && w.req.Traffic == nil {
		return e, nil
	}
	fixed, err := Predict(m, noOutage)
	for i, sample := range fixed.samples {
		if sample.At.Seconds() <= w.Traffic.End() && sample.Age.Seconds() < everydayShare*w.req.AgeObjective()/2 {
			e.everydaySamples = append(e.everydaySamples, i)
		}
	}
	return e, err
}

// predictFor returns the everyday wait under a rule, in seconds. It is the larger of two waits,
// plus the time to handle a message. First, a rule that scales keeps Target messages queued for
// each instance, and a steady load waits behind those. Second, there is the p99 of the oldest age
// in everydaySamples.
func (e *everydayWaitPredictor) predictFor(rule *plan.Scaler) (wait float64, err error) {
	const quantile = 0.99
	if rule.Min < rule.Max {
		wait = (1 + plan.ScalerTolerance) * rule.TargetSeconds / e.speed
	}
	if len(e.everydaySamples) > 0 {
		s := e.noOutage
		s.Scaler = rule
		p, err := Predict(e.model, s)
		if err != nil {
			return 0, err
		}
		ages := make([]float64, len(e.everydaySamples))
		for i, sample := range e.everydaySamples {
			ages[i] = p.samples[min(sample, len(p.samples)-1)].Age.Seconds()
		}
		slices.Sort(ages)
		wait = max(wait, ages[int(quantile*float64(len(ages)-1))])
	}
	return wait + e.model.attempts.latency, nil
}

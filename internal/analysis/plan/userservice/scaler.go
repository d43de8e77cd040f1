package userservice

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/result"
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

// searchScaler returns the cheapest autoscaling rule for a fleet that meets the
// objectives and keeps the everyday wait short. It has the same margin as the fixed fleet, and
// prefers the lowest minimum, and then the largest target. A minimum of all instances is a fixed fleet.
func searchScaler(m *Model, w *workload, size sizing) (best plan.Scaler, err error) {
	n := size.count
	slowdown := m.curve.noise
	speed := 1 - slowdown
	if size.hasMargin {
		slowdown = m.curve.margin
		speed = 1 / (1 + slowdown)
	}

	fewest := fewestInstances(func(k int) bool {
		return k == n || plan.MaxUtilisation*m.curve.capacityOf(k) >= (1+m.curve.margin)*w.LowestRate
	})

	rule := plan.Scaler{Max: n, StartSeconds: cmp.Or(w.req.StartTime, defaultStartTime).Seconds()}
	scenarios := scalerScenarios(m, w, &rule, fewest, speed) // they point to rule, which chooseTarget changes
	everyday, err := newEverydayWaitPredictor(m, w, scenarios[0], speed)
	if err != nil {
		return rule, err
	}

	reason := "the plan never scales to zero"
	if fewest > 1 {
		reason = oneFewerText(m.curve.margin, "the quietest traffic exceeds "+format.Percent(plan.MaxUtilisation)+" utilization")
	}

	isEnough := func(minimum int) (bool, error) {
		rule.Min = minimum
		miss, err := chooseTarget(w.req, &rule, everyday, scenarios)
		if miss == "" {
			best = rule
		} else {
			reason = oneFewerText(slowdown, miss)
		}
		return miss == "", err
	}

	ok, err := isEnough(fewest)
	if !ok && err == nil {
		_, err = isEnough(n)
	}
	if !ok && err == nil {
		_, err = narrowCount(fewest, n, isEnough)
	}
	best.MinReason = reason
	return best, err
}

func oneFewerText(slowdown float64, miss string) string {
	return fmt.Sprintf("with one fewer, and instances that are %s slower, %s", format.Percent(slowdown), miss)
}

// chooseTarget gives a rule the largest target that is good enough with its minimum. If there is none, it says what
// the smallest misses. A fixed fleet takes the first.
func chooseTarget(req *plan.Request, rule *plan.Scaler, everyday *everydayWaitPredictor, scenarios []Scenario) (miss string, err error) {
	m := everyday.model
	instanceRate := m.curve.busiestInstanceRate(rule.Max)
	limit := everydayShare * req.AgeObjective()
	for _, target := range targetsToTry(m, req, instanceRate) {
		rule.Target = target
		rule.TargetSeconds = float64(target) / instanceRate
		wait, err := everyday.predictFor(rule)
		rule.EverydaySeconds = &wait

		if err != nil || rule.Min == rule.Max {
			return "", err
		}

		if wait >= limit {
			miss = fmt.Sprintf("the everyday wait exceeds %s, a tenth of the objective", result.DurationText(limit))
			continue
		}

		if met, err := allMeet(m, req, scenarios); met || err != nil {
			return "", err
		}

		miss = "an objective is missed while more instances start"
	}

	return miss, nil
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

package userservice

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/model"
	"spillway/internal/model/servicemodel"
	"spillway/internal/result"
)

// defaultStartTime is how long a new instance needs until it consumes, with its scheduling and its
// image.
const defaultStartTime = time.Minute

// everydayShare is the share of the age objective that the everyday wait must stay below.
const everydayShare = 0.1

// searchScaler returns the cheapest autoscaling rule for a fleet that meets the
// objectives and keeps the everyday wait short. It has the same margin as the fixed fleet, and
// prefers the lowest minimum, and then the largest target. A minimum of all instances is a fixed fleet.
func searchScaler(m *servicemodel.Model, w *servicemodel.Workload, size sizing, startTime time.Duration) (best model.Scaler, err error) {
	n := size.count
	slowdown := m.Curve.Noise
	speed := 1 - slowdown
	if size.hasMargin {
		slowdown = m.Curve.Margin
		speed = 1 / (1 + slowdown)
	}

	fewest := fewestInstances(func(k int) bool {
		return k == n || model.MaxUtilisation*m.Curve.CapacityOf(k) >= (1+m.Curve.Margin)*w.LowestRate
	})

	rule := model.Scaler{Max: n, StartSeconds: cmp.Or(startTime, defaultStartTime).Seconds()}
	episodes := scalerEpisodes(m, w, &rule, fewest, speed) // they point to rule, which chooseTarget changes
	everyday, err := newEverydayWaitPredictor(m, w, episodes[0], speed)
	if err != nil {
		return rule, err
	}

	reason := "the plan never scales to zero"
	if fewest > 1 {
		reason = oneFewerText(m.Curve.Margin, "the quietest traffic exceeds "+format.Percent(model.MaxUtilisation)+" utilization")
	}

	isEnough := func(minimum int) (bool, error) {
		rule.Min = minimum
		miss, err := chooseTarget(w.Scenario, &rule, everyday, episodes)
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
func chooseTarget(req *model.Scenario, rule *model.Scaler, everyday *everydayWaitPredictor, episodes []servicemodel.Episode) (miss string, err error) {
	m := everyday.model
	instanceRate := m.Curve.BusiestInstanceRate(rule.Max)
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

		if met, err := servicemodel.AllMeet(m, req, episodes); met || err != nil {
			return "", err
		}

		miss = "an objective is missed while more instances start"
	}

	return miss, nil
}

// targetsToTry returns values for Scaler.Target, the largest first. A target is what one instance
// handles in a certain wait, at instanceRate messages per second. The factors are chosen, not
// derived; searchScaler simulates each target.
func targetsToTry(m *servicemodel.Model, req *model.Scenario, instanceRate float64) (targets []int) {
	// The target must exceed what a busy instance holds, or the fleet never shrinks.
	shortestWait := 4 * m.Attempts.Latency
	leftAfterOutage := req.AgeObjective() - req.Outage.Seconds()
	everydayLimit := everydayShare * req.AgeObjective()
	longestWait := min(leftAfterOutage/4, everydayLimit/2)
	for _, wait := range []float64{longestWait, longestWait / 3, longestWait / 9} {
		messages := instanceRate * max(shortestWait, wait)
		targets = append(targets, int(math.Ceil(model.RoundedUp(messages))))
	}
	return slices.Compact(targets)
}

// scalerEpisodes returns the episodes that a rule must meet. The first has no outage.
func scalerEpisodes(m *servicemodel.Model, w *servicemodel.Workload, rule *model.Scaler, fewest int, speed float64) []servicemodel.Episode {
	capacity := speed * m.Curve.CapacityOf(rule.Max)
	episodes := w.WorstCaseEpisodes(m, capacity, 0)
	if outage := w.Scenario.Outage.Seconds(); outage > 0 {
		worst := w.WorstCaseEpisodes(m, capacity, outage)
		// With an autoscaler, an outage may do the most harm before the instances have followed the
		// load.
		beforeScaling := servicemodel.AtWorstMoments(worst[0], max(m.Curve.CapacityOf(fewest), w.RateAfter))
		episodes = slices.CompactFunc(slices.Concat(episodes, worst, beforeScaling), func(a, b servicemodel.Episode) bool { return a.Outage == b.Outage })
	}

	for i := range episodes {
		episodes[i].Instances = rule.Max
		episodes[i].Scaler = rule
	}
	return episodes
}

// everydayWaitPredictor predicts how long messages wait under a rule while nothing is wrong.
type everydayWaitPredictor struct {
	model    *servicemodel.Model
	speed    float64
	noOutage servicemodel.Episode
	// everydaySamples holds the indexes of the samples at which even the fixed fleet has hardly
	// any backlog. It is set only for a daily curve or a recording, and not for a peak.
	everydaySamples []int
}

func newEverydayWaitPredictor(m *servicemodel.Model, w *servicemodel.Workload, noOutage servicemodel.Episode, speed float64) (*everydayWaitPredictor, error) {
	noOutage.FailShare = 0 // the rule has no influence on retry delays
	noOutage.Scaler = nil
	e := &everydayWaitPredictor{model: m, speed: speed, noOutage: noOutage}
	if w.Scenario.Day == nil && w.Scenario.Traffic == nil {
		return e, nil
	}

	fixed, err := servicemodel.Predict(m, noOutage)
	for i, sample := range fixed.Samples {
		if sample.At.Seconds() <= w.Traffic.End() && sample.Age.Seconds() < everydayShare*w.Scenario.AgeObjective()/2 {
			e.everydaySamples = append(e.everydaySamples, i)
		}
	}
	return e, err
}

// predictFor returns the everyday wait under a rule, in seconds. It is the larger of two waits,
// plus the time to handle a message. First, a rule that scales keeps Target messages queued for
// each instance, and a steady load waits behind those. Second, there is the p99 of the oldest age
// in everydaySamples.
func (e *everydayWaitPredictor) predictFor(rule *model.Scaler) (wait float64, err error) {
	const quantile = 0.99
	if rule.Min < rule.Max {
		wait = (1 + model.ScalerTolerance) * rule.TargetSeconds / e.speed
	}

	if len(e.everydaySamples) > 0 {
		s := e.noOutage
		s.Scaler = rule
		p, err := servicemodel.Predict(e.model, s)
		if err != nil {
			return 0, err
		}

		ages := make([]float64, len(e.everydaySamples))
		for i, sample := range e.everydaySamples {
			ages[i] = p.Samples[min(sample, len(p.Samples)-1)].Age.Seconds()
		}

		slices.Sort(ages)
		wait = max(wait, ages[int(quantile*float64(len(ages)-1))])
	}

	return wait + e.model.Attempts.Latency, nil
}

package userservice

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/servicemodel"
	"spillway/internal/result"
	"spillway/loadgen/arrival"
)

// This file searches service.count by runs at the requested constant rate, since latencies are not predicted.

const (
	// maxLoadTestLength is the longest that a load test gets for its number of messages, at a low rate.
	maxLoadTestLength = 3 * time.Minute
	// maxRepeatLength is the longest repeat of a load test that was only too short to prove a percentile. If a count
	// needs a longer one, the plan tries more instances instead, and so may recommend more than are needed.
	maxRepeatLength = 10 * time.Minute
	// Load tests stop at maxOversize times the instances that keep up, since hardly any message waits by then.
	maxOversize = 4
)

// loadTest is what a run shows of the requested rate and objectives.
type loadTest struct {
	model.Throughput
	// Sampled is the verdict on all objectives together: the run Holds, Fails, or is too close to tell. A run that fell
	// behind fails. If it was only too short to prove a percentile, Needs is the duration that would.
	model.Sampled

	count int // the run's service.count
}

func (t *loadTest) wasTooShort() bool { return t.Needs > 0 }

// loadTests are in ascending order of count.
type loadTests []loadTest

// loadTestsOf returns the runs that are evidence for the request: every run at exactly the requested rate, and other
// runs that reached this rate and met the objectives. Evenly spaced arrivals hide queueing delay, so they are no
// evidence for Poisson arrivals.
func loadTestsOf(m *servicemodel.Model, req *model.Scenario) (all loadTests) {
	for _, t := range m.Runs {
		load := &t.Profile.Load
		isRandomEnough := load.Arrivals == arrival.Poisson || req.Arrivals != arrival.Poisson
		isAsAsked := servicemodel.IsConstantLoad(t.Run) && load.Rate == req.Rate && t.Result.Messages.Shed == 0

		test := loadTest{Throughput: t, Sampled: sampleAll(m, req, t.Run), count: t.Profile.Service.Count}
		if t.Backlogged {
			test.Sampled = model.Sampled{Fails: true}
		}

		highestRateShown := model.RateTolerance * t.Rate // slightly above the run's own
		passedAtRateOrAbove := test.Holds && req.Rate <= highestRateShown
		isEvidence := isAsAsked || passedAtRateOrAbove
		if isEvidence && isRandomEnough {
			all = append(all, test)
		}
	}

	slices.SortStableFunc(all, func(a, b loadTest) int { return a.count - b.count })
	return all
}

// sampleAll combines a run's verdicts on all objectives. Needs is 0 if a measured value misses its objective, since a
// longer run would not help then.
func sampleAll(m *servicemodel.Model, req *model.Scenario, r model.Run) model.Sampled {
	all := model.Sampled{Holds: true}
	for _, objective := range req.SLOs {
		one := model.JudgeSample(objective, r, m.Curve.BusyInstances(r.Profile.Service.Count), servicemodel.MinNoise)
		all.Holds = all.Holds && one.Holds
		all.Fails = all.Fails || one.Fails
		all.Needs = max(all.Needs, one.Needs)
	}

	if !model.AllMet(result.Evaluate(req.SLOs, r.Result)) {
		all.Needs = 0
	}
	return all
}

// passing returns the load test with the fewest instances that has met everything, or nil.
func (all loadTests) passing() *loadTest {
	if i := slices.IndexFunc(all, func(t loadTest) bool { return t.Holds }); i >= 0 {
		return &all[i]
	}
	return nil
}

// measuredOutcomes returns the outcomes of a passing run with at most n instances, or outcomes
// without values if there is no such run.
func (all loadTests) measuredOutcomes(req *model.Scenario, n int) []result.ThresholdOutcome {
	if passing := all.passing(); passing != nil && passing.count <= n {
		return result.Evaluate(req.SLOs, passing.Result)
	}
	out := make([]result.ThresholdOutcome, len(req.SLOs))
	for i, t := range req.SLOs {
		out[i].Expression = t.Text
	}
	return out
}

// bestFrom returns the count that the load tests support best, with the reason. That is the lowest count that passed.
// Otherwise, from fewest upwards, it is the lowest that only needs a longer run, or one above the highest that failed.
func (all loadTests) bestFrom(fewest int) (count int, reason string) {
	if passing := all.passing(); passing != nil {
		return passing.count, "the minimum with which a run met every objective at this rate"
	}

	count = fewest
	for _, t := range all.between(fewest, servicemodel.MaxInstances) {
		if t.wasTooShort() {
			return t.count, "the minimum with which a run came within every objective at this rate"
		}
		count = t.count + 1
	}
	return count, "one more than in the runs that missed an objective at this rate"
}

// between returns the load tests with low to high instances, inclusive.
func (all loadTests) between(low, high int) loadTests {
	return slices.DeleteFunc(slices.Clone(all), func(t loadTest) bool { return t.count < low || t.count > high })
}

func (all loadTests) withCount(n int) loadTests { return all.between(n, n) }

// next returns the next count to test, from fewest to most, or 0 if the search is over. length is the minimum duration
// of its load, and may be 0.
//
// A test that was only too short is repeated first. Otherwise the count rises in growing steps until a test passes,
// such as 4, 5, 6, 8, 12. The search then bisects the counts below the one that passed.
func (all loadTests) next(fewest, most int) (count int, length time.Duration) {
	passing := all.passing()
	if passing != nil {
		most = passing.count - 1
	}

	notPassed := all.between(fewest, most) // most is below the first count that has passed
	for _, t := range slices.Backward(notPassed) {
		hadLongEnoughRun := slices.ContainsFunc(all.withCount(t.count), func(other loadTest) bool { return other.Profile.Load.Duration >= t.Needs })
		if t.wasTooShort() && t.Needs <= maxRepeatLength && !hadLongEnoughRun {
			return t.count, t.Needs
		}
	}

	switch {
	case passing != nil:
		return middleOfUntried(notPassed, fewest, most), passing.Profile.Load.Duration // fewer instances need at least as long a run
	case len(notPassed) == 0:
		return fewest, 0
	}

	if last := notPassed[len(notPassed)-1].count; last < most {
		return min(most, last+max(1, last-fewest)), 0
	}
	return 0, 0
}

// middleOfUntried returns the middle one of the untested counts from low to high, or 0.
// One failure may be noise, so only the second highest failure rules out the counts below it.
func middleOfUntried(notPassed loadTests, low, high int) int {
	if len(notPassed) > 1 {
		low = notPassed[len(notPassed)-2].count
	}

	var untried []int
	for n := low; n <= high; n++ {
		if len(notPassed.withCount(n)) == 0 {
			untried = append(untried, n)
		}
	}

	if len(untried) == 0 {
		return 0
	}
	return untried[len(untried)/2]
}

// judgeLoadTests adds a miss or a doubt to a plan for which no load test has passed. It is a miss only if no message
// can meet an objective, or if the user has set the count and two runs have failed.
func (a *Answer) judgeLoadTests() {
	tried := a.loadTests.between(a.fewestToTry, servicemodel.MaxInstances)
	failures := slices.DeleteFunc(slices.Clone(tried), func(t loadTest) bool { return !t.Fails })
	isGiven := givenCount(&a.req, a.model.Profile) > 0
	fastestMessage := a.model.Attempts.Latency
	switch impossible := objectiveBelow(&a.req.Scenario, fastestMessage); {
	case impossible != "":
		a.Misses = []string{fmt.Sprintf("the fastest message took %s, which misses %s", result.DurationText(fastestMessage), impossible)}
	case isGiven && len(failures) > 1:
		a.Misses = []string{failures[0].describe(&a.req.Scenario) + ", as in a second run"}
	case len(tried) > 0:
		// Describe the largest test up to the planned count, or else the smallest above it.
		nearest := tried[0]
		if upToPlanned := tried.between(0, a.plannedCount); len(upToPlanned) > 0 {
			nearest = upToPlanned[len(upToPlanned)-1]
		}
		a.doubt = nearest.describe(&a.req.Scenario)
	case len(a.req.SLOs) > 0:
		a.doubt = "objectives cannot be predicted for your own service, and no run at this rate and arrival pattern has met them"
	}
}

// objectiveBelow returns an objective on the end-to-end latency or the oldest age that is below a time, or "".
func objectiveBelow(req *model.Scenario, seconds float64) string {
	for _, t := range req.SLOs {
		isOfMessages := t.Path == model.OldestPath || strings.HasPrefix(t.Path, "latency_seconds.sojourn.")
		if isOfMessages && strings.HasPrefix(t.Op, "<") && t.Value < seconds {
			return t.Text
		}
	}
	return ""
}

// describe says why a load test has not met the request.
func (t *loadTest) describe(req *model.Scenario) string {
	subject := "in a run of " + model.InstancesText(t.count) + ", "
	switch {
	case t.Backlogged:
		return subject + "they fell behind at " + format.Rate(t.Rate)
	case model.AllMet(result.Evaluate(req.SLOs, t.Result)):
		return subject + tooCloseText(t.Needs)
	default:
		return subject + format.Clauses(plan.MeasuredMisses(result.Evaluate(req.SLOs, t.Result))...)
	}
}

// tooCloseText says why a percentile that a run has met is not proven. needed is model.Sampled.Needs.
func tooCloseText(needed time.Duration) string {
	if needed == 0 {
		return "a percentile was met, but not if the times are " + format.Percent(servicemodel.MinNoise) + " longer"
	}
	return fmt.Sprintf("a percentile was met, but not its confidence interval; that takes a longer run: --verify --verify-for %v", needed)
}

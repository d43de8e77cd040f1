package gate

import (
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/analysis/stats"
)

// This file lets a gate judge a user's service on a busy machine (Gate.Counts). The costs and the low latency
// percentile are reliable even there, so they carry the verdict. The other times, such as the median and the p99, are
// judged only as far as their noise allows. Beyond that they get the status Noisy, which does not affect the verdict.

// pathLowLatency is the latency of the fastest messages, which other programs have delayed least. A
// slower handler raises it as much as it raises the median.
const pathLowLatency = "latency_seconds.sojourn.p1"

const (
	// From earlyPairs pairs on, the two best runs of each side can fail the gate. The slowdown must
	// exceed minEarlyEffect, and the gap between the sides must be minEarlyGap times the gap
	// between the two best runs of one side.
	minEarlyEffect = 0.1
	minEarlyGap    = 2
	earlyPairs     = 3
	// On a noisy machine, it is enough for a pass to rule out a slowdown of coarseEffect, or of
	// coarseWaits times Policy.MinWaitEffect.
	coarseEffect = 0.15
	coarseWaits  = 4
)

// tooFewPairs is the reason of a check that an early failure leaves open.
const tooFewPairs = "too few pairs"

// withCounts adds the checks of the costs and the low percentile, and relaxes those of the other
// times.
func (p Policy) withCounts(c *compare.Comparison, checks []Check) []Check {
	var costChecks []Check
	for i := range costs {
		costChecks = append(costChecks, p.checkCost(c, &costs[i]))
	}
	lowLatency := p.checkLowLatency(c)
	hasLowLatency := len(lowLatency) > 0
	if hasLowLatency && wasBusy(c) {
		p.confirmFailure(c, &lowLatency[0])
	}
	// These two default metrics are also costs, whose checks replace theirs.
	rest := slices.DeleteFunc(checks, func(check Check) bool { return check.Name == pathDeliveries || check.Name == pathWAL })
	times := slices.Concat(lowLatency, rest)
	for i := range times {
		check := &times[i]
		isJudged := check.isMetric() && slices.Contains([]Status{Pass, Undecided, Fail}, check.Status)
		if !isJudged {
			continue
		}
		switch {
		case check.Status != Fail && len(c.A.Runs) < minPairsToJudge: // so few pairs can show a failure, but no pass
			check.Status = Unknown
			check.Reason = tooFewPairs
			check.Final = false
		case hasLowLatency && check.Name != pathLowLatency: // the low percentile stands in for a time that is relaxed
			p.allowForNoise(c, check)
		}
	}
	all := slices.Concat(costChecks, times)
	explainLatencyByStatement(c, all)
	return all
}

// wasBusy reports whether other work on the machine has disturbed any run.
func wasBusy(c *compare.Comparison) bool { return c.Busy().Noisy > 0 }

// comparabilityFor is like checkComparability, but does not ask for more valid pairs once a cost or the low
// percentile has failed, since those need fewer pairs than the other metrics.
func (p Policy) comparabilityFor(c *compare.Comparison, metrics []Check) Check {
	hasRepeated := func(m Check) bool {
		resistsNoise := m.Name == pathLowLatency || slices.ContainsFunc(costs, func(k cost) bool { return k.path == m.Name })
		return m.Status == Fail && resistsNoise
	}
	if p.judgesCosts && slices.ContainsFunc(metrics, hasRepeated) && whyIncomparable(c) == "" {
		return Check{Name: checkComparable, Status: Pass, Final: true}
	}
	return checkComparability(c)
}

// checkLowLatency judges the low percentile. Other programs can only raise it, sometimes for a
// whole run. So if the paired test is inconclusive, the two best runs of each side decide. If these
// cannot rule out a slowdown up to the usual limit, a second check names the slowdowns that may
// have gone unnoticed.
func (p Policy) checkLowLatency(c *compare.Comparison) []Check {
	metric := compare.Metric{Path: pathLowLatency}
	baseline, missingA := metric.Values(c.A.Runs)
	candidate, missingB := metric.Values(c.B.Runs)
	if len(baseline) == 0 || missingA+missingB > 0 || c.LacksCommonEnd(metric.Path) {
		return nil // the check of the median latency reports the missing data
	}
	row := c.RowOf(metric, baseline, candidate)
	const metricCount = 2 // the low percentile shares the risk of a false failure with the median
	paired := p.checkMetric(&row, metricCount)
	if paired.Final || len(baseline) < earlyPairs {
		return []Check{paired}
	}
	return p.checkBestRuns(c, paired)
}

// checkBestRuns judges the low percentile by the two fastest runs of each side. paired is the inconclusive check
// of all pairs, which stands if the fastest runs do not decide either.
//
// If the baseline's fastest runs take 10 and 11 ms, and the candidate's 14 and 15 ms, the slowdown is at least 27 %
// (from 11 to 14) and at most 50 % (from 10 to 15). The gap of 3 ms is clear, since a side's runs are 1 ms apart.
func (p Policy) checkBestRuns(c *compare.Comparison, paired Check) []Check {
	baseline := slices.Sorted(slices.Values(paired.Row.ValuesA))
	candidate := slices.Sorted(slices.Values(paired.Row.ValuesB))
	best := *paired.Row
	best.A = baseline[0]
	best.B = candidate[0]
	best.Ratio = stats.Interval{Low: math.Inf(-1), Mid: candidate[0] / baseline[0], High: math.Inf(1)}
	limit := max(p.MinEffect, p.waitAllowance(&best))
	check := Check{
		Name:    pathLowLatency,
		Status:  Pass,
		Row:     &best,
		Worse:   relativeRegression(&best),
		Allowed: limit,
		Final:   true,
	}
	minSlowdown := candidate[0]/baseline[1] - 1
	maxSlowdown := candidate[1]/baseline[0] - 1
	clearGap := candidate[0]-baseline[1] > minEarlyGap*max(baseline[1]-baseline[0], candidate[1]-candidate[0])
	// Two runs of a side can be fast by luck, for example by being in phase with a poller. So the
	// pairs must show the slowdown too, and most runs of the baseline, at least three, must beat
	// every run of the candidate.
	mostBaselineRunsAreFaster := baseline[max(2, len(baseline)/2)] < candidate[0]
	notByLuck := pairsShowSlowdown(c, &paired, limit) && mostBaselineRunsAreFaster
	coarseLimit := max(coarseEffect, coarseWaits*p.waitAllowance(&best))
	switch {
	case minSlowdown > max(limit, minEarlyEffect) && clearGap && notByLuck:
		check.Status = Fail
		check.Significant = true
		check.Reason = check.regressionText()
	case paired.Status == Fail || check.Worse > limit || maxSlowdown > coarseLimit: // too doubtful for a pass
		return []Check{paired}
	case maxSlowdown > limit: // a pass, but only by the coarse limit
		check.Allowed = maxSlowdown
		return []Check{check, notChecked("slowdowns below "+format.Magnitude(maxSlowdown), "the timings are too noisy")}
	}
	return []Check{check}
}

// pairsShowSlowdown reports whether the pairs are worse by more than limit. On a busy machine that must be
// significant too, once there are enough pairs to fail; with fewer, confirmFailure asks for more.
func pairsShowSlowdown(c *compare.Comparison, paired *Check, limit float64) bool {
	needsTest := wasBusy(c) && len(paired.Row.ValuesA) >= minBusyPairs
	isCredible := paired.Significant || !needsTest
	return paired.Worse > limit && isCredible
}

// minBusyPairs is the number of pairs that a time needs to fail on a busy machine. With fewer, all
// the noise may have hit the same side by chance.
const minBusyPairs = 6

// confirmFailure decides whether the failure of a time stands on a busy machine. It is Noisy if the
// candidate's best run is as good as the baseline's, and Undecided with fewer than minBusyPairs.
func (p Policy) confirmFailure(c *compare.Comparison, check *Check) {
	if check.Status != Fail {
		return
	}
	switch pairs := len(c.A.Runs); {
	case p.bestRunsAgree(check):
		check.markNoisy(pairs)
	case pairs < minBusyPairs:
		check.Status = Undecided
		check.Final = false
		check.Reason += fmt.Sprintf(", but %d pairs are too few on a busy machine", pairs)
	}
}

// allowForNoise marks a time other than the low percentile as Noisy if noise keeps it undecided, or may
// explain its change.
func (p Policy) allowForNoise(c *compare.Comparison, check *Check) {
	busy := wasBusy(c)
	exceedsMaxNoise := !check.IsTailMetric && check.Row.Noise > p.MaxNoise
	pairs := len(c.A.Runs)
	switch {
	case check.Status == Pass && check.Final:
		return
	case busy && check.Status == Fail:
		p.confirmFailure(c, check)
	case busy && p.bestRunsAgree(check):
		check.markNoisy(pairs)
	case check.Worse > check.Allowed:
		return // it has failed, or needs more pairs
	case busy || exceedsMaxNoise:
		check.markNoisy(pairs)
		// Noise may have widened the limit beyond coarseEffect, and so large a slowdown deserves more pairs. The limit
		// of a tail is wide anyway.
		check.Final = check.IsTailMetric || check.Worse <= coarseEffect
	}
}

// markNoisy leaves a time unjudged, unless it has measured a loss. That stays undecided, and gets more pairs.
func (c *Check) markNoisy(pairs int) {
	c.Status = Noisy
	c.Reason = fmt.Sprintf("too noisy in %d pairs", pairs)
	c.Final = !c.hasClearLoss()
	if !c.Final {
		c.Status = Undecided
		c.Reason = c.regressionText() + ", but " + c.Reason
	}
}

// bestRunsAgree reports whether the candidate's best run is within the policy's limit of the
// baseline's.
func (p Policy) bestRunsAgree(check *Check) bool {
	baseline := check.Row.ValuesA
	candidate := check.Row.ValuesB
	switch {
	case check.IsTailMetric:
		return slices.Min(candidate)-slices.Min(baseline) <= p.MinTailEffect*check.scale
	case check.Row.Metric.HigherIsBetter():
		return slices.Max(candidate)*(1+p.MinEffect) >= slices.Max(baseline)
	default:
		return slices.Min(candidate) <= slices.Min(baseline)*(1+max(p.MinEffect, p.waitAllowance(check.Row)))
	}
}

package gate

import (
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/analysis/stats"
)

// This file decides a gate with Gate.Counts. The costs and the low latency percentile are reliable
// even on a busy machine, so they carry the verdict. The other times are judged only as far as
// their noise allows.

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
	low := p.checkLowLatency(c)
	if len(low) > 0 && c.Busy().Noisy > 0 {
		p.confirmFailure(c, &low[0])
	}
	// These two default metrics are also costs, whose checks replace theirs.
	rest := slices.DeleteFunc(checks, func(check Check) bool { return check.Name == pathDeliveries || check.Name == pathWAL })
	checks = slices.Concat(costChecks, low, rest)
	for i := len(costChecks); i < len(checks); i++ {
		check := &checks[i]
		switch {
		case check.Row == nil || !slices.Contains([]Status{Pass, Undecided, Fail}, check.Status):
		case check.Status != Fail && len(c.A.Runs) < minPairsToJudge:
			check.Status = Unknown
			check.Reason = tooFewPairs
			check.Conclusive = false
		case len(low) > 0 && check.Name != pathLowLatency:
			p.allowForNoise(c, check)
		}
	}
	explainLatencyByStatement(c, checks)
	return checks
}

// comparabilityFor is like checkComparability, but does not ask for more valid pairs once a cost or the low
// percentile has failed, since those need fewer pairs than the other metrics.
func (p Policy) comparabilityFor(c *compare.Comparison, metrics []Check) Check {
	hasRepeated := func(m Check) bool {
		resistsNoise := m.Name == pathLowLatency || slices.ContainsFunc(costs, func(k cost) bool { return k.path == m.Name })
		return m.Status == Fail && resistsNoise
	}
	if p.judgesCosts && slices.ContainsFunc(metrics, hasRepeated) && whyIncomparable(c) == "" {
		return Check{Name: checkComparable, Status: Pass, Conclusive: true}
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
	paired := p.checkMetric(&row, 2) // it shares the risk of a false failure with the median
	if paired.Conclusive || len(baseline) < earlyPairs {
		return []Check{paired}
	}
	return p.checkBestRuns(c, paired)
}

// checkBestRuns judges the low percentile by the two fastest runs of each side. paired is the inconclusive check
// of all pairs, which stands if the fastest runs do not decide either.
func (p Policy) checkBestRuns(c *compare.Comparison, paired Check) []Check {
	baseline := slices.Sorted(slices.Values(paired.Row.ValuesA))
	candidate := slices.Sorted(slices.Values(paired.Row.ValuesB))
	best := *paired.Row
	best.A = baseline[0]
	best.B = candidate[0]
	best.Ratio = stats.Interval{Low: math.Inf(-1), Mid: candidate[0] / baseline[0], High: math.Inf(1)}
	limit := max(p.MinEffect, p.waitAllowance(&best))
	check := Check{
		Name:       pathLowLatency,
		Status:     Pass,
		Row:        &best,
		Worse:      relativeRegression(&best),
		Allowed:    limit,
		Conclusive: true,
	}
	minSlowdown := candidate[0]/baseline[1] - 1
	maxSlowdown := candidate[1]/baseline[0] - 1
	clearGap := candidate[0]-baseline[1] > minEarlyGap*max(baseline[1]-baseline[0], candidate[1]-candidate[0])
	// Two runs of a side can be fast by luck, for example by being in phase with a poller. So the
	// pairs must show the slowdown too, and most runs of the baseline, at least three, must beat
	// every run of the candidate.
	notByLuck := pairsShowSlowdown(c, &paired, limit) && candidate[0] > baseline[max(2, len(baseline)/2)]
	switch {
	case minSlowdown > max(limit, minEarlyEffect) && clearGap && notByLuck:
		check.Status = Fail
		check.Significant = true
		check.Reason = check.regressionText()
	case paired.Status == Fail || check.Worse > limit || maxSlowdown > max(coarseEffect, coarseWaits*p.waitAllowance(&best)):
		check = paired
	case maxSlowdown > limit:
		check.Allowed = maxSlowdown
		return []Check{check, notChecked("slowdowns below "+format.Magnitude(maxSlowdown), "the timings are too noisy")}
	}
	return []Check{check}
}

// pairsShowSlowdown reports whether the pairs are worse by more than limit. On a busy machine that must be
// significant too, once there are enough pairs to fail; with fewer, confirmFailure asks for more.
func pairsShowSlowdown(c *compare.Comparison, paired *Check, limit float64) bool {
	needsTest := c.Busy().Noisy > 0 && len(paired.Row.ValuesA) >= minBusyPairs
	isCredible := paired.Significant || !needsTest
	return paired.Worse > limit && isCredible
}

// minBusyPairs is the number of pairs that a time needs to fail on a busy machine. With fewer, all
// the noise may have hit the same side by chance.
const minBusyPairs = 6

// confirmFailure decides whether the failure of a time stands on a busy machine. It is Noisy if the
// candidate's best run is as good as the baseline's, and Undecided with fewer than minBusyPairs.
func (p Policy) confirmFailure(c *compare.Comparison, check *Check) {
	switch pairs := len(c.A.Runs); {
	case check.Status != Fail:
	case p.bestRunsAgree(check):
		check.markNoisy(pairs, true)
	case pairs < minBusyPairs:
		check.Status = Undecided
		check.Conclusive = false
		check.Reason += fmt.Sprintf(", but %d pairs are too few on a busy machine", pairs)
	}
}

// allowForNoise marks a time other than the low percentile as Noisy if noise keeps it undecided, or may
// explain its change.
func (p Policy) allowForNoise(c *compare.Comparison, check *Check) {
	busy := c.Busy().Noisy > 0
	exceedsMaxNoise := !check.IsTailMetric && check.Row.Noise > p.MaxNoise
	pairs := len(c.A.Runs)
	switch {
	case check.Status == Pass && check.Conclusive:
	case busy && check.Status == Fail:
		p.confirmFailure(c, check)
	case busy && p.bestRunsAgree(check):
		check.markNoisy(pairs, true)
	case check.Worse > check.Allowed: // it has failed, or needs more pairs
	case busy || exceedsMaxNoise:
		check.markNoisy(pairs, check.IsTailMetric || check.Worse <= coarseEffect)
	}
}

func (c *Check) markNoisy(pairs int, conclusive bool) {
	c.Status = Noisy
	c.Reason = fmt.Sprintf("too noisy in %d pairs", pairs)
	c.Conclusive = conclusive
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

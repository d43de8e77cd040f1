package gate

import (
	"fmt"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/stats"
	"spillway/internal/result"
)

// How many pairs decide, and how surely a few do. With every pair from firstLook on the gate may end: see Report.Settled.
const (
	firstLook    = compare.FewestPairs
	defaultPairs = 10   // pairs from which on their order decides
	fewestPairs  = 8    // the same, when there are no more to come
	passRisk     = 0.02 // that few pairs pass a metric that is worse than allowed, at each look
	failRisk     = 0.01 // that few pairs fail a gate without a change, at each look
)

// check judges one metric of several.
func (p Policy) check(row *compare.Row, metrics int) Check {
	c := Check{Name: row.Metric.Path, Row: row, Status: Pass}
	if row.NoData != "" {
		c.Status, c.Reason = Invalid, row.NoData
		return c
	}
	wait := p.wait(row)
	least, maxNoise := max(p.least(row.Metric), wait), max(p.MaxNoise, wait/2)
	c.Worse, c.Allowed = worse(row), max(least, 2*row.Noise)
	open := p.open(row.Metric)
	low, high := bounds(row, metrics)
	c.Clear, c.ByWait = low > 0 || certain(row), wait > 0 && c.Allowed == wait
	tooMuch, pairs := c.Worse > c.Allowed, len(row.Ratios)
	switch {
	case tooMuch && c.Clear:
		c.Status, c.Sure = Fail, low > 0
		c.Reason = fmt.Sprintf("worse by %s, where %s is allowed", c.size(c.Worse), c.size(c.Allowed))
	case high < least:
		c.Sure = true // however noisy
	case row.Noise > maxNoise:
		c.Status, c.Reason = open, fmt.Sprintf("run-to-run noise is %s, above the %s of --max-noise", compare.Share(row.Noise), compare.Share(maxNoise))
	case tooMuch:
		c.Status, c.Reason = open, fmt.Sprintf("worse by %s, which may be chance", c.size(c.Worse))
	case row.SplitB != nil && row.SplitA == nil && high > c.Allowed:
		c.Status, c.Reason = open, "in the candidate "+compare.Groups(*row.SplitB)
	case high < c.Allowed:
		c.Sure = true
	case pairs > 0 && pairs < fewestPairs:
		c.Status, c.Reason = open, fmt.Sprintf("%d pairs leave open whether it is worse by more than %s", pairs, c.size(c.Allowed))
	}
	return c
}

// least returns by how much a metric may be worse, however quiet the machine.
func (p Policy) least(m compare.Metric) float64 {
	if m.Counted {
		return p.MinCountedEffect
	}
	return p.MinEffect
}

// waits begins the paths of the time from due to done, which is what somebody waits for. Handler time is not among them: a handler that takes half as
// long again does a third less, however fast it is.
const waits = "latency_seconds.sojourn"

// wait returns MinWaitEffect as a share of the baseline's wait; 0 for what is no wait.
func (p Policy) wait(row *compare.Row) float64 {
	if !strings.HasPrefix(row.Metric.Path, waits) || row.A == 0 {
		return 0
	}
	return p.MinWaitEffect.Seconds() / row.A
}

// size writes a share of the baseline, in the metric's unit where that decides.
func (c *Check) size(share float64) string {
	switch {
	case c.Tail:
		return result.ValueText(c.Name, share*c.scale)
	case c.ByWait:
		return result.SpanText(share * c.Row.A)
	default:
		return compare.Share(share)
	}
}

// open returns what a metric is about which nothing can be said.
func (p Policy) open(m compare.Metric) Status {
	if m.Counted && !p.Asked {
		return Noisy
	}
	return Undecided
}

// certain reports whether the runs themselves speak for a change to the worse: chance puts so many of them on that side in fewer than 5 of 100
// comparisons. P is that of a change to either side.
func certain(row *compare.Row) bool { return row.P/2 < stats.Alpha }

// bounds returns between what the mean change to the worse lies, by the pairs, as sure as one of several metrics has to be.
func bounds(row *compare.Row, metrics int) (low, high float64) {
	fail := failRisk / float64(metrics)
	if row.Metric.HigherIsBetter() {
		low, high = row.Mean(passRisk, fail)
		return 1/high - 1, 1/low - 1
	}
	low, high = row.Mean(fail, passRisk)
	return low - 1, high - 1
}

// worse returns by how much the candidate is worse: half the rate is 100 % worse, as twice the time is.
func worse(row *compare.Row) float64 {
	if row.Metric.HigherIsBetter() {
		return 1/row.Ratio.Mid - 1
	}
	return row.Ratio.Mid - 1
}

// Settled reports whether more pairs would hardly change the answer, so that a gate may end: every metric is surely within what is allowed, or one
// is surely not (a group-sequential test, Pocock 1977; for the pass, Berger 1982). From defaultPairs on every pass and every failure is settled.
func (r *Report) Settled() bool {
	pairs := len(r.Comparison.A.Runs)
	switch {
	case r.Status == Broken:
		return true
	case !r.Comparison.Paired || pairs < firstLook || r.Status != Pass && r.Status != Fail:
		return false
	case pairs >= defaultPairs:
		return true
	}
	for _, c := range r.Checks {
		if c.Sure && c.Status == Fail {
			return true
		}
		if !c.Sure && r.Status == Pass {
			return false
		}
	}
	return r.Status == Pass
}

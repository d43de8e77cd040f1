package gate

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/analysis/stats"
	"spillway/internal/result"
)

// Parameters of the sequential test. From minPairsToJudge pairs on, each pair is followed by an
// interim analysis at which the gate may stop; see Report.CanStop.
const (
	minPairsToJudge = compare.MinMeanPairs
	defaultPairs    = 10   // from this many pairs on, every pass and failure is final
	minMedianPairs  = 8    // from this many pairs on, a median within the limit can pass despite wider bounds
	passRisk        = 0.02 // probability per analysis of passing a regression beyond the limit
	failRisk        = 0.01 // probability per analysis of failing an unchanged candidate
)

// checkMetric judges one metric, out of metricCount in the comparison. Its limit is the policy's minimum effect or
// twice the noise, whichever is larger. The metric fails if its median regression is beyond the limit and
// significant. A pass is final once the upper confidence bound is within the limit.
func (p Policy) checkMetric(row *compare.Row, metricCount int) Check {
	c := Check{Name: row.Metric.Path, Row: row, Status: Pass}
	if row.NoData != "" {
		return withoutData(row)
	}
	minWaitShare := p.waitAllowance(row)
	minEffect := max(p.minEffect(row.Metric), minWaitShare)
	maxNoise := max(p.MaxNoise, minWaitShare/2) // noise up to half of minWaitShare does not widen the limit
	c.Worse = relativeRegression(row)
	c.Allowed = max(minEffect, 2*row.Noise)
	low, high := regressionBounds(row, metricCount)
	// The bounds show a large change after a few pairs. The rank test needs more runs, but works without pairs too.
	c.Significant = low > 0 || isSignificant(row)
	c.LimitIsMinWait = minWaitShare > 0 && c.Allowed == minWaitShare
	tooMuch := c.Worse > c.Allowed
	becameBimodal := row.ModesB != nil && row.ModesA == nil // only the candidate's runs fall into two groups
	pairs := len(row.Ratios)
	isPaired := pairs > 0
	switch {
	case tooMuch && c.Significant:
		c.Status = Fail
		c.Final = low > 0
		c.Reason = c.regressionText()
	case high < minEffect:
		c.Final = true // the change is within the limit regardless of noise
	case row.Noise > maxNoise:
		c.Status = p.inconclusiveStatus(row.Metric, Noisy)
		c.Reason = fmt.Sprintf("run-to-run noise is %s, above the %s of --max-noise", format.Magnitude(row.Noise), format.Magnitude(maxNoise))
	case tooMuch:
		c.Status = p.inconclusiveStatus(row.Metric, Unknown)
		c.Reason = fmt.Sprintf("worse by %s, which is not significant", c.FormatShare(c.Worse))
	case becameBimodal && high > c.Allowed: // the median may hide the worse group
		c.Status = p.inconclusiveStatus(row.Metric, Noisy)
		c.Reason = "in the candidate, " + compare.BimodalText(*row.ModesB)
	case high < c.Allowed, p.highWithoutOutliers(row) < c.Allowed:
		c.Final = true
	case isPaired && pairs < minMedianPairs:
		c.Status = p.inconclusiveStatus(row.Metric, Unknown)
		c.Reason = fmt.Sprintf("%d pairs cannot show whether it is worse by more than %s", pairs, c.FormatShare(c.Allowed))
	}
	return c
}

// withoutData returns the check of a metric that could not be compared.
func withoutData(row *compare.Row) Check {
	c := Check{Name: row.Metric.Path, Row: row, Status: Invalid, Reason: row.NoData}
	// Times that end at different points, such as the ack and the commit, get one check for all from latencyEnds.
	if row.LacksCommonEnd {
		c.Status = Unknown
		c.Final = true
	}
	return c
}

// regressionText describes a regression beyond the limit. For a throughput it adds both values.
func (c *Check) regressionText() string {
	by := c.FormatShare(c.Worse)
	limit := c.FormatShare(c.Allowed)
	if c.Row.Metric.HigherIsBetter() {
		return fmt.Sprintf("%s lower (limit %s), down from %s to %s", by, limit, result.ValueText(c.Name, c.Row.A), result.ValueText(c.Name, c.Row.B))
	}
	return fmt.Sprintf("worse by %s (limit %s)", by, limit)
}

// minEffect returns the regression that is always allowed for a metric, regardless of noise.
func (p Policy) minEffect(m compare.Metric) float64 {
	if m.Counted {
		return p.MinCountedEffect
	}
	return p.MinEffect
}

// sojournPrefix selects the end-to-end latencies, to which MinWaitEffect applies. It does not apply
// to service time: a handler that takes 50 % longer loses a third of its throughput, however fast
// it is.
const sojournPrefix = "latency_seconds.sojourn"

// waitAllowance returns MinWaitEffect as a fraction of the baseline's sojourn time, or 0 for other
// metrics.
func (p Policy) waitAllowance(row *compare.Row) float64 {
	if _, path := result.SplitClass(row.Metric.Path); !strings.HasPrefix(path, sojournPrefix) || row.A == 0 {
		return 0
	}
	return p.MinWaitEffect.Seconds() / row.A
}

// FormatShare formats Worse or Allowed: in the metric's unit if the limit is absolute, and
// otherwise as a percentage of the baseline's value.
func (c *Check) FormatShare(share float64) string {
	switch {
	case c.isCostOrTail() && !math.IsInf(share, 1): // the limit is infinite if the noise is unknown
		return result.ValueText(c.Name, share*c.scale)
	case c.LimitIsMinWait:
		return result.DurationText(share * c.Row.A)
	default:
		return format.Magnitude(c.shareOfBaseline(share))
	}
}

// shareOfBaseline converts a result of relativeRegression to a fraction of the baseline's value.
// For example, a rate that is worse by 1 is lower by 0.5.
func (c *Check) shareOfBaseline(share float64) float64 {
	unlimited := math.IsInf(share, 1) && math.IsInf(c.Allowed, 1) // an infinite limit must not read as 100 %
	if !c.Row.Metric.HigherIsBetter() || unlimited {
		return share
	}
	return 1 - 1/(1+share)
}

// inconclusiveStatus returns the status of a metric that cannot be decided. A per-message count
// that the user did not choose gets the given status, which does not affect the verdict. Any other
// metric is Undecided.
func (p Policy) inconclusiveStatus(m compare.Metric, unjudged Status) Status {
	if m.Counted && !p.MetricsChosen {
		return unjudged
	}
	return Undecided
}

// isSignificant reports whether the one-sided p-value of the rank test is below Alpha. Row.P is two-sided.
func isSignificant(row *compare.Row) bool { return row.P/2 < stats.Alpha }

// regressionBounds returns confidence bounds for the mean regression over the pairs. failRisk is
// divided among the metrics, since any one of them can fail the gate.
func regressionBounds(row *compare.Row, metricCount int) (low, high float64) {
	failRiskPerMetric := failRisk / float64(metricCount)
	if row.Metric.HigherIsBetter() { // the highest ratio is then the lowest regression, so bounds and risks swap
		low, high = row.MeanBounds(passRisk, failRiskPerMetric)
		return 1/high - 1, 1/low - 1
	}
	low, high = row.MeanBounds(failRiskPerMetric, passRisk)
	return low - 1, high - 1
}

// highWithoutOutliers returns the lowest upper bound of a count's regression that a majority of the pairs gives, from the median
// outwards. Other work on the server, such as a vacuum, is in the counts of a few runs. It would keep the bound of all pairs wide,
// although the median decides in the end. passRisk is divided among the ways to choose those pairs.
func (p Policy) highWithoutOutliers(row *compare.Row) float64 {
	if !row.Metric.Counted || p.MetricsChosen { // all pairs count
		return math.Inf(1)
	}

	distance := func(ratio float64) float64 { return math.Abs(math.Log(ratio / row.Ratio.Mid)) }
	ratios := slices.SortedFunc(slices.Values(row.Ratios), func(a, b float64) int { return cmp.Compare(distance(a), distance(b)) })
	lowest := math.Inf(1)
	choices := 1.0
	for kept := len(ratios) - 1; 2*kept > len(ratios); kept-- {
		choices *= float64(kept+1) / float64(len(ratios)-kept) // the binomial coefficient
		_, high := compare.Row{Ratios: ratios[:kept]}.MeanBounds(failRisk, passRisk/choices)
		lowest = min(lowest, high-1)
	}
	return lowest
}

// relativeRegression returns how much worse the candidate is. Half the rate counts as 100 % worse,
// like twice the time. Limits apply to this number; shareOfBaseline converts it for display.
func relativeRegression(row *compare.Row) float64 {
	if row.Metric.HigherIsBetter() {
		return 1/row.Ratio.Mid - 1
	}
	return row.Ratio.Mid - 1
}

// CanStop reports whether the gate can stop early, because every metric is clearly within its limit
// or one is clearly beyond it. This is a group-sequential test (Pocock 1977; for a pass, Berger
// 1982). From defaultPairs on, every pass and failure is final.
func (r *Report) CanStop() bool {
	pairs := len(r.Comparison.A.Runs)
	isDecided := r.Status == Pass || r.Status == Fail // with too few pairs, it is invalid
	switch {
	case r.Status == Broken:
		return true
	case !r.Comparison.Paired:
		return false
	case !isDecided:
		return r.StaysUndecided()
	case pairs >= defaultPairs:
		return true
	}
	if r.Status == Fail {
		// Proving a changed value takes one pair more than proving a changed outcome. Wait for that pair, so that
		// the answer suggests the trailers for both.
		awaitsValue := slices.ContainsFunc(r.Checks, func(c Check) bool { return c.isValue && !c.Final })
		return !awaitsValue && slices.ContainsFunc(r.Checks, func(c Check) bool { return c.Final && c.Status == Fail })
	}
	return !slices.ContainsFunc(r.Checks, r.mayYetFail)
}

func (r *Report) mayYetFail(c Check) bool {
	wouldBeAccepted := len(r.trailers.acceptReasons) > 0 && c.isSlowdown()
	return !c.Final && !wouldBeAccepted
}

// Margins formats a metric's regression and its limit.
func (c *Check) Margins() (worseBy, allowed string) {
	switch {
	case c.Row.NoData != "":
		return "-", "-"
	case c.Status == Info:
		return c.change(), "-"
	default:
		return c.change(), c.FormatShare(c.Allowed)
	}
}

// change formats a metric's regression with its sign.
func (c *Check) change() string {
	isInMetricUnit := c.LimitIsMinWait || c.isCostOrTail()
	switch {
	case !isInMetricUnit:
		return format.Change(c.shareOfBaseline(c.Worse))
	case c.Worse > 0:
		return "+" + c.FormatShare(c.Worse)
	default:
		return c.FormatShare(c.Worse)
	}
}

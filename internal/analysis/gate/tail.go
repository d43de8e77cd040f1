package gate

import (
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/result"
)

// tailMetric is a worst-case metric, such as a p99 or a maximum, which every gate shows. Tails vary far
// more than medians, so they are judged separately and with wider limits: the baseline's value,
// plus Policy.MinTailEffect of it, plus a floor.
type tailMetric struct {
	path  string
	floor float64 // absolute increase that is always allowed, in the metric's unit
	peers int     // further metrics with which it shares the risk of a false alarm
}

const pathRecovery = "retry_storm.recovery_seconds"

// stormFloor is the increase in the storm size, in returns per second, that is always allowed. It
// covers the chance variation of a smoothed size of up to 100 returns per second. For the
// unsmoothed size, it equals one more return in a bin of 100 ms.
const stormFloor = 10

// tailMetrics returns the tails by which these runs can be compared.
func tailMetrics(runs []*result.Result) []tailMetric {
	return append([]tailMetric{
		{path: pathSojournP99, floor: sojournFloor},
		{path: pathOldestAge, floor: ageFloor},
		{path: result.StormSizePath(runs...), floor: stormFloor},
		{path: pathRecovery, floor: 1}, // recovery is measured in bins of up to a second
	}, classMetrics(runs)...)
}

const (
	pathSojournP99 = "latency_seconds.sojourn.p99"
	sojournFloor   = 0.05 // allows for a few pauses of a shared machine
	pathOldestAge  = "oldest_age_seconds.unsettled.max"
	ageFloor       = 0.25 // ages are sampled only ten times a second
)

// classMetrics returns the metrics of each message class. A class may have few messages, so even its median is judged like
// a tail. All of them share the risk of one tail, however many classes there are.
func classMetrics(runs []*result.Result) (all []tailMetric) {
	if len(runs) == 0 {
		return nil
	}
	median := tailMetric{path: pathServiceP50, floor: 0.0005}
	if IsUserService(runs) || differInBatches(runs) { // the handler time is not observed, or not comparable
		median = tailMetric{path: pathSojournP50, floor: 0.002}
	}
	for _, class := range runs[0].ClassNames() {
		for _, t := range []tailMetric{
			median,
			{path: pathSojournP99, floor: sojournFloor},
			{path: pathOldestAge, floor: ageFloor},
			{path: result.StormPath, floor: stormFloor},
			{path: "backlog.drain_seconds", floor: ageFloor},
		} {
			isAlwaysShown := t == median // so that a class without messages is named
			t.path = result.ClassPath(class, t.path)
			if values, _ := (compare.Metric{Path: t.path}).Values(runs); isAlwaysShown || slices.Max(append(values, 0)) > 0 {
				all = append(all, t)
			}
		}
	}
	for i := range all {
		all[i].peers = len(all) - 1
	}
	return all
}

// A tail is significantly worse if either of two tests shows it. These are their probabilities of
// failing an unchanged candidate, per tail and each time that the gate judges the pairs so far.
const (
	tailMeanRisk = 0.001 // by Student's t
	signTestRisk = 0.004 // by the sign test: 8 of 8 pairs, 11 of 12, or 13 of 15
)

// minAllowedShare is the least relative limit of a tail or a cost. It is above 0, because floors are divided by it.
const minAllowedShare = 0.01

// checkTails checks the tails that are not among the comparison's own metrics. If the user chose the
// metrics, these tails are shown but not judged.
func (p Policy) checkTails(c *compare.Comparison) (checks []Check) {
	if len(c.A.Runs) == 0 || len(c.B.Runs) == 0 {
		return nil
	}
	for _, t := range tailMetrics(slices.Concat(c.A.Runs, c.B.Runs)) {
		if hasRow(c, t.path) {
			continue
		}
		check := p.checkTail(c, t)
		if p.MetricsChosen && check.Status != Unknown {
			check.markInfo("--metric does not name it")
		}
		checks = append(checks, check)
	}
	return checks
}

func hasRow(c *compare.Comparison, path string) bool {
	return slices.ContainsFunc(c.Rows, func(r compare.Row) bool { return r.Metric.Path == path })
}

// checkTail judges one tail. The statistical tests work on ratios, so it turns the limit "share plus floor" into a
// ratio by adding floor / share to the values of both sides. With 30 % and a floor of 30 ms, a baseline of 200 ms may
// grow to 290 ms. Shifted by 100 ms, that is 390 / 300, or just 30 % more. The ratio is finite for a baseline of 0 too.
func (p Policy) checkTail(c *compare.Comparison, t tailMetric) Check {
	metric := compare.Metric{Path: t.path}
	a, b, note := t.valuesBySide(c)
	if len(a) < len(c.A.Runs) || len(b) < len(c.B.Runs) {
		return t.checkWithMissingValues(c, len(c.A.Runs)-len(a), len(c.B.Runs)-len(b))
	}
	if c.LacksCommonEnd(t.path) { // for example, some runs time the ack, and others the commit
		row := new(compare.RowWithoutCommonEnd(metric))
		return Check{Name: t.path, Status: Unknown, Reason: row.NoData, Row: row, IsTailMetric: true, Final: true}
	}
	share := max(p.MinTailEffect, minAllowedShare)
	offset := t.floor / share
	row := c.RowOf(metric, a, b)
	shifted := c.RowOf(metric, addToEach(a, offset), addToEach(b, offset))
	check := Check{
		Name: t.path, Status: Pass, Reason: note, Row: &row, IsTailMetric: true, scale: row.A + offset,
		Worse: shifted.Ratio.Mid - 1, Allowed: max(share, 2*shifted.Noise),
	}
	if math.IsInf(check.Allowed, 1) { // noise that cannot be estimated is infinite
		check.Status = Unknown
		check.Reason = "one run of each side shows no noise, so there is no limit"
		return check
	}
	tests := float64(1 + t.peers)
	low, high := shifted.MeanBounds(tailMeanRisk/tests, passRisk)
	eitherTestShowsIt := low > 1 || shifted.P/2 < signTestRisk/tests
	check.Significant = check.Worse > 0 && eitherTestShowsIt
	if check.Worse <= check.Allowed {
		check.Final = high-1 < check.Allowed
		if t.path == pathRecovery && unrecoveredShare(c.B.Runs) > unrecoveredShare(c.A.Runs) {
			// The time of a run that never recovered is only a lower bound, so it cannot show a pass.
			check.Status = Undecided
			check.Final = false
		}
		return check
	}
	values := fmt.Sprintf("%s, up from %s", result.ValueText(t.path, row.B), result.ValueText(t.path, row.A))
	if check.Significant {
		check.Status = Fail
		check.Final = true
		check.Reason = fmt.Sprintf("%s (limit +%s)", values, check.FormatShare(check.Allowed))
	} else {
		check.Status = Undecided
		check.Reason = values + ", which is not significant"
	}
	if note != "" {
		check.Reason += " (" + note + ")"
	}
	return check
}

// valuesBySide returns the tail's value in each run that has one.
//
// The recovery time is special if only some runs recovered. A run that did not recover then counts
// with the time from the earliest end of a fault to the end of the run, and note says so.
func (t tailMetric) valuesBySide(c *compare.Comparison) (a, b []float64, note string) {
	m := compare.Metric{Path: t.path}
	a, missingA := m.Values(c.A.Runs)
	b, missingB := m.Values(c.B.Runs)
	onlySomeHaveIt := missingA+missingB > 0 && len(a)+len(b) > 0
	if t.path != pathRecovery || !onlySomeHaveIt {
		return a, b, ""
	}
	note = fmt.Sprintf("no recovery was seen in %d runs of the candidate and %d of the baseline; these count until the end of the run", missingB, missingA)
	return recoveryTimes(c.A.Runs), recoveryTimes(c.B.Runs), note
}

// unrecoveredShare returns the share of the runs that have no recovery time.
func unrecoveredShare(runs []*result.Result) float64 {
	_, missing := compare.Metric{Path: pathRecovery}.Values(runs)
	return float64(missing) / float64(len(runs))
}

func recoveryTimes(runs []*result.Result) (out []float64) {
	for _, r := range runs {
		watchedForRecovery := r.RetryStorm.Outcome != "" && len(r.Faults) > 0
		switch {
		case r.RetryStorm.RecoverySeconds != nil:
			out = append(out, *r.RetryStorm.RecoverySeconds)
		case watchedForRecovery && len(r.Phases) > 0:
			firstFaultEnd := r.Faults[0].EndSeconds
			for _, f := range r.Faults {
				firstFaultEnd = min(firstFaultEnd, f.EndSeconds)
			}
			runEnd := r.Phases[len(r.Phases)-1].EndSeconds
			out = append(out, max(0, runEnd-firstFaultEnd))
		}
	}
	return out
}

// NotMeasured is the reason of a metric that no run has.
const NotMeasured = "not measured in any run"

// checkWithMissingValues returns the check for a tail that some runs lack. It affects the verdict
// only if every run of the baseline has the tail.
func (t tailMetric) checkWithMissingValues(c *compare.Comparison, missingA, missingB int) Check {
	check := Check{Name: t.path, Status: Unknown, IsTailMetric: true, Final: true}
	everywhere := missingA == len(c.A.Runs) && missingB == len(c.B.Runs)
	switch {
	case everywhere && t.path == pathRecovery && len(c.B.Runs[0].Faults) == 0:
		check.Reason = "the profile has no fault"
		check.lacksFault = true
	case everywhere && t.path == pathRecovery:
		check.Reason = "no recovery was seen in any run; leave more load after the last fault"
	case everywhere:
		check.Reason = NotMeasured
	case missingA > 0:
		check.Reason = fmt.Sprintf("not measured in %d of %d runs of the baseline; if an earlier release recorded them, accept new runs",
			missingA, len(c.A.Runs))
	default:
		check.Status = Invalid
		check.Reason = fmt.Sprintf("no samples in %d of %d runs of the candidate", missingB, len(c.B.Runs))
	}
	check.Row = &compare.Row{Metric: compare.Metric{Path: t.path}, NoData: check.Reason}
	return check
}

func addToEach(values []float64, k float64) []float64 {
	out := make([]float64, len(values))
	for i, v := range values {
		out[i] = v + k
	}
	return out
}

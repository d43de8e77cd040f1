package gate

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Policy sets the allowed regressions. Fractions are written as 0.05 for 5 %.
type Policy struct {
	MinEffect        float64       // for times and rates
	MinCountedEffect float64       // for per-message counts, which have little noise
	MinWaitEffect    time.Duration // for sojourn time (from due to done); both this and MinEffect must be exceeded
	MinTailEffect    float64       // for worst-case metrics, on top of each one's absolute floor; see tailMetric
	OwnCost          bool          // judge spillway's own CPU time and allocations, to compare its builds
	MaxNoise         float64       // a noisier metric is undecided
	// MetricsChosen is set if the user chose the metrics. Otherwise a per-message count that is too
	// noisy, such as CPU time on a shared machine or WAL bytes on a shared server, is reported but
	// not judged. Times are always judged.
	MetricsChosen bool

	judgesCosts         bool // the costs of a user's service are judged too; see Gate.Counts
	replacesServiceTime bool // the median sojourn time is judged instead; see differInBatches
}

// Default returns the default policy. Ten pairs on a small machine can detect a 5 % change in a
// time, and counts have less noise. Noise above 4 % would allow changes above 8 %, which a gate
// should not pass silently.
//
// A relative limit is meaningless for a sojourn time of 1 or 2 ms. In 30 runs of one service on two
// busy CPUs the median was 1.2 to 2.3 ms, and adjacent runs differed by up to 0.57 ms.
func Default() Policy {
	return Policy{
		MinEffect:        0.05,
		MinCountedEffect: 0.02,
		MinWaitEffect:    500 * time.Microsecond,
		MinTailEffect:    0.3,
		MaxNoise:         0.04,
	}
}

// Status is the outcome of a check or of the whole gate.
type Status string

// Statuses, in increasing order of severity. The zero value is invalid.
const (
	Pass Status = "pass"
	// Noisy is a per-message count that is too noisy to judge (see Policy.MetricsChosen). With
	// Gate.Counts, it can also be a time.
	Noisy Status = "noisy"
	Info  Status = "info" // shown but not judged
	// Unknown is a check that could not be made, or a metric that could not be judged: a tail
	// without values, a per-message count that has too few pairs or does not repeat, or a metric
	// that the sides measured differently.
	Unknown   Status = "unknown"
	Accepted  Status = "accepted"  // a slowdown or an outcome that would have failed; see AcceptTrailer and AllowTrailer
	Known     Status = "known"     // a drill that the baseline fails too
	Undecided Status = "undecided" // measured, but inconclusive
	Fail      Status = "fail"
	Invalid   Status = "invalid" // no usable data
	Broken    Status = "broken"  // a run broke a guarantee
)

// statusOrder lists the statuses that affect the verdict, by increasing severity.
var statusOrder = []Status{Pass, Undecided, Fail, Invalid, Broken}

// Names of the checks that every gate makes.
const (
	checkGuarantees = "guarantees"
	checkComparable = "comparable"
	checkValidity   = "valid runs"
)

// Check is one criterion of the gate.
type Check struct {
	Name           string
	Status         Status
	Reason         string       // may be empty for a pass
	Row            *compare.Row // nil unless the check is a metric
	Worse          float64      // 0.1 for 10 %; negative is an improvement; see relativeRegression
	Allowed        float64      // limit for Worse
	Significant    bool         // the change is statistically significant
	LimitIsMinWait bool         // Allowed is Policy.MinWaitEffect, as a fraction of the baseline's value
	Conclusive     bool         // more runs are unlikely to change Status
	IsTailMetric   bool         // the metric is a worst case, such as a p99 or a maximum
	Superseded     bool         // the metric is the unsmoothed storm size, beside the smoothed one; see checkUnsmoothedStorm

	difference *difference    // nil unless the sides differ; statusOf then gives the Status
	outcome    *outcomeChange // nil unless the check is that of an outcome

	scale       float64 // for a cost or a tail, the factor that converts Worse and Allowed to the metric's unit; else 0
	standsAlone bool    // Reason needs no name before it
	isDiagnosis bool    // Name is the code of a diagnosis that only the candidate has
	isKey       bool    // Name is a changed profile key that never acted
	newFinding  string  // its name in the headline's "new:" clause, or ""; see NewFindingsClause

	problem    result.Problem // the cause and the fix of a failure, if known
	exampleRow string         // an example of a changed value
	details    string         // the command that shows an affected message, or ""
}

// HasDefect reports whether anything but a metric or a threshold has failed the gate.
func (r *Report) HasDefect() bool { return slices.ContainsFunc(r.Checks, isDefect) }

func (c *Check) isMetric() bool { return c.Row != nil }

// hasData reports whether the check is a metric whose values could be compared.
func (c *Check) hasData() bool { return c.isMetric() && c.Row.NoData == "" }

func (c *Check) isCostOrTail() bool { return c.scale > 0 }

func allConclusive(checks []Check) bool {
	return !slices.ContainsFunc(checks, func(c Check) bool { return !c.Conclusive })
}

// isUnjudgedMetric reports whether the check is a metric that lacks data, or is too noisy to judge.
func (c *Check) isUnjudgedMetric() bool {
	isUnjudged := c.Status == Unknown || c.Status == Noisy
	return c.isMetric() && isUnjudged
}

// IsDrill reports whether the check is one of Gate.Drills.
func (c *Check) IsDrill() bool { return strings.HasPrefix(c.Name, drillPrefix) }

// DrillName returns the name of the drill, for a check for which IsDrill is true.
func (c *Check) DrillName() string { return strings.TrimPrefix(c.Name, drillPrefix) }

// Report is the result of a gate.
type Report struct {
	Name        string // name of the profile
	At          time.Time
	Status      Status
	Checks      []Check
	Comparison  *compare.Comparison // A is the baseline, B the candidate
	Caveat      string              // set by the caller: what limits the verdict, for the end of the headline
	Base        string              // set by the caller: describes the revision that is the baseline; "" if it is none
	Revision    string              // set by the caller: the commit of the candidate, if it is one of a service
	AcceptedFor []string            // why the checks with the status Accepted were accepted
	// UndecidedPasses is set by the caller if a valid measurement with an unclear result may be merged.
	UndecidedPasses bool

	judgesCosts         bool // see Gate.Counts
	replacesServiceTime bool // see Policy
	trailers            trailers
}

const (
	pathGoodput    = "rates.applied_per_second"
	pathServiceP50 = "latency_seconds.service.p50"
	pathSojournP50 = "latency_seconds.sojourn.p50"
)

// GatedMetrics returns the default metrics with narrow limits: goodput, service time and per-message
// costs. For a user's service, whose handlers cannot be observed, the median sojourn time replaces
// the service time. Worst-case metrics are judged separately; see tailMetric.
func GatedMetrics(userService bool) []compare.Metric {
	latency := pathServiceP50
	if userService {
		latency = pathSojournP50
	}
	var out []compare.Metric
	for _, m := range compare.Default() {
		if m.Counted || m.Path == pathGoodput || m.Path == latency {
			out = append(out, m)
		}
	}
	return out
}

// IsUserService reports whether the runs measured a user's service.
func IsUserService(runs []*result.Result) bool {
	if len(runs) == 0 {
		return false
	}
	var p struct {
		Service struct {
			Queue string `json:"queue"`
		} `json:"service"`
	}
	return json.Unmarshal(runs[0].Profile, &p) == nil && p.Service.Queue != "" // an unreadable profile is rejected elsewhere
}

// differInBatches reports whether some runs differ in workers.batch. Their service times are then those of calls that
// do different amounts of work.
func differInBatches(runs []*result.Result) bool {
	batchOf := func(r *result.Result) (batch profile.CallBatch) {
		if recorded := profile.Recorded(r.Profile).Workers.Batch; recorded.Size > 0 { // otherwise its other keys have no effect
			batch = recorded
		}
		return batch
	}
	return slices.ContainsFunc(runs, func(r *result.Result) bool {
		return !bytes.Equal(r.Profile, runs[0].Profile) && batchOf(r) != batchOf(runs[0])
	})
}

// Judge builds the report for a comparison of the baseline (A) with the candidate (B). Without
// usable runs its status is Invalid or Broken. name is the profile's name.
func Judge(name string, c *compare.Comparison, p Policy, at time.Time) *Report {
	return Gate{Policy: p}.report(name, c, at)
}

// report makes all checks of the pairs. It judges the outcomes first: if the change parks or ignores messages on
// purpose, that explains a lower goodput, and checks that the runs could not make.
func (g Gate) report(name string, c *compare.Comparison, at time.Time) *Report {
	p := g.Policy
	r := &Report{Comparison: c, At: at, Name: name, judgesCosts: p.judgesCosts, replacesServiceTime: p.replacesServiceTime, trailers: readTrailers(g.AcceptFor, g.Allowances)}
	outcomes := judged(&r.trailers, outcomeChecks(c)...)
	parkedShare := skippedOnPurpose(outcomes, result.OutcomeParked)
	vanishedShare := skippedOnPurpose(outcomes, result.OutcomeVanished)
	ignoresMessages := vanishedShare > 0

	thresholds := thresholdChecks(c)
	if decidesParking(outcomes) { // the runs' own check of parked messages would judge them a second time
		thresholds = slices.DeleteFunc(thresholds, func(t Check) bool { return t.Name == result.CheckParking })
	}
	measured := withDifferences(slices.Concat(p.metricChecks(c), thresholds), parkedShare+vanishedShare)
	measured = judged(&r.trailers, measured...) // now, because comparabilityFor reads their statuses

	r.add(slices.Concat(
		[]Check{guaranteesCheck(c), p.comparabilityFor(c, measured)}, validityChecks(c), missingMetrics(c), p.latencyEnds(c), measured,
		idleKeyChecks(c), unknownChecks(c, ignoresMessages), unprovokedChecks(c), newDiagnoses(c), newScans(c),
		outcomes, valueChecks(g.values), checkChannels(c), g.checkServiceWorks(c),
	)...)
	return r
}

// add judges further checks, and updates the verdict.
func (r *Report) add(checks ...Check) {
	for _, c := range judged(&r.trailers, checks...) {
		r.noteTrailers(&c)
		r.Checks = append(r.Checks, c)
	}
	r.Status = worstStatus(r.Checks)
}

// metricChecks makes the statistical test of each metric.
func (p Policy) metricChecks(c *compare.Comparison) (checks []Check) {
	judgesOwnCosts := p.MetricsChosen || p.OwnCost
	var ownCosts []Check // spillway's own CPU time and allocations, which are shown last
	for i := range c.Rows {
		check := p.checkRow(c, &c.Rows[i])
		if p.replacesServiceTime && check.Name == pathServiceP50 {
			check.markInfo("the sides differ in workers.batch, so the median end-to-end latency is judged instead")
		}
		isOwnCost := strings.HasPrefix(check.Name, compare.OwnCostPrefix)
		if !isOwnCost || judgesOwnCosts {
			checks = append(checks, check)
			continue
		}
		check.markInfo("this is spillway's own cost, and affects the verdict only with --own-cost")
		if IsUserService(c.B.Runs) { // a change of the service does not cause it
			check.Reason = ""
		}
		ownCosts = append(ownCosts, check)
	}
	checks = slices.Concat(checks, p.checkTails(c), ownCosts)
	if p.judgesCosts {
		return p.withCounts(c, checks)
	}
	return checks
}

// guaranteesCheck fails if the candidate broke a guarantee. One that only the baseline broke appears in
// the notes, since the change may be its fix.
func guaranteesCheck(c *compare.Comparison) Check {
	broken := slices.DeleteFunc(slices.Clone(c.Broken), func(b compare.Breach) bool { return b.Side != c.B.Name })
	if len(broken) == 0 {
		return Check{Name: checkGuarantees, Status: Pass, Conclusive: true}
	}
	first := broken[0].Run
	reason := fmt.Sprintf("%s (run %s", cmp.Or(first.FirstError(), "see its exit code"), first.Run.ID)
	if more := len(broken) - 1; more > 0 {
		reason += fmt.Sprintf(", and %d more", more)
	}
	return Check{Name: checkGuarantees, Status: Broken, Reason: reason + ")"}
}

// AllowsMerge reports whether the change may be merged.
func (r *Report) AllowsMerge() bool { return r.Status == Pass || r.passesUndecided() }

func (r *Report) passesUndecided() bool {
	if r.LacksData() || r.MayBeUnsafe() {
		return false
	}
	return r.Status == Undecided && r.UndecidedPasses
}

// LacksData reports whether the gate is undecided for lack of data, rather than because valid
// measurements are unclear.
func (r *Report) LacksData() bool {
	return r.Status == Undecided && slices.ContainsFunc(r.Checks, func(c Check) bool { return c.Name == checkValidity && c.Status == Undecided })
}

// MayBeUnsafe reports whether the gate is undecided for the behaviour of the change, rather than for a
// time or a cost.
func (r *Report) MayBeUnsafe() bool {
	return r.Status == Undecided && slices.ContainsFunc(r.Checks, func(c Check) bool { return c.isBehaviour() && c.Status == Undecided })
}

// StaysUndecided reports whether the gate is undecided for a reason that more pairs would not change.
func (r *Report) StaysUndecided() bool {
	return r.Status == Undecided && slices.ContainsFunc(r.Checks, func(c Check) bool {
		return c.Status == Undecided && c.isBehaviour() && c.Conclusive
	})
}

// LacksPairs reports whether the gate cannot judge because too few runs, or pairs of them, are
// valid.
func (r *Report) LacksPairs() bool {
	c := r.Comparison
	switch {
	case r.Status != Invalid:
		return false
	case whyIncomparable(c) != "" || isUnreached(c): // more runs would not help
		return false
	case c.CheckUsable() != nil: // a side has no valid run at all
		return true
	case c.Paired:
		return len(c.A.Runs) < minPairsToJudge
	default:
		return c.TooFewRunsText() != ""
	}
}

// TooBusy reports whether the gate lacks valid runs, and a busy machine invalidated some.
func (r *Report) TooBusy() bool {
	lacksValidRuns := r.LacksPairs() || r.LacksData()
	return lacksValidRuns && r.Comparison.Busy().Invalid > 0
}

// LacksQuiet reports whether a quieter machine might have given the gate a verdict.
func (r *Report) LacksQuiet() bool {
	needsMorePairs := r.Status == Undecided && !r.StaysUndecided()
	return needsMorePairs || r.TooBusy()
}

// ErrNoDoneSignal explains that a gate has nothing to judge because a user's service does not
// report completed messages.
var ErrNoDoneSignal = errors.New("spillway cannot see which messages the service has completed; set service.done.sql, event or command in its profile")

// lacksDoneSignal reports whether a run that was used does not know which messages were completed.
func lacksDoneSignal(c *compare.Comparison) bool {
	return slices.ContainsFunc(slices.Concat(c.A.Runs, c.B.Runs), func(r *result.Result) bool { return !r.Known("messages.applied") })
}

// markInfo keeps a check's numbers but removes its verdict. If the check would have failed,
// whyNotJudged is appended to its reason.
func (c *Check) markInfo(whyNotJudged string) {
	reason := ""
	if c.Status == Fail {
		reason = c.Reason + "; " + whyNotJudged
	}
	c.Status = Info
	c.Reason = reason
	c.Conclusive = true
}

// missingMetrics returns an Invalid check for each required metric that no run has. Per-message
// counts are optional, since some setups cannot measure them.
func missingMetrics(c *compare.Comparison) (checks []Check) {
	reason := "no run of either side has it"
	if lacksDoneSignal(c) {
		reason += ": " + ErrNoDoneSignal.Error()
	}
	gated := slices.Concat(GatedMetrics(false), GatedMetrics(true))
	for _, path := range c.Absent {
		if slices.ContainsFunc(gated, func(m compare.Metric) bool { return m.Path == path && !m.Counted }) {
			checks = append(checks, Check{Name: path, Status: Invalid, Reason: reason})
		}
	}
	return checks
}

// checkLatency names the check that replaces the times if they end at different points on the two
// sides, such as the ack and the commit.
const checkLatency = "latency"

// latencyEnds returns a check if a gated time ends at different points in different runs. Against
// recorded runs, the other metrics still decide. For paired runs or metrics that the user chose,
// the check is Invalid, since the change itself may have moved the end point.
func (p Policy) latencyEnds(c *compare.Comparison) []Check {
	if !c.OmitsTimes() {
		return nil
	}
	check := notChecked(checkLatency, c.EndDifference())
	if c.Paired || p.MetricsChosen {
		check.Status = Invalid
	}
	return []Check{check}
}

// thresholdLacksCommonEnd reports whether a threshold limits a time without a common end point.
func thresholdLacksCommonEnd(c *compare.Comparison, expression string) bool {
	t, err := profile.ParseThreshold(expression)
	return err == nil && c.LacksCommonEnd(t.Path)
}

// checkRow tests a metric, unless it is the WAL volume and the sides differ in wal_level. A run raises that level in
// order to read a service's commits.
func (p Policy) checkRow(c *compare.Comparison, row *compare.Row) Check {
	i := slices.IndexFunc(c.Environments, func(d compare.Difference) bool { return d.Path == "postgres.settings.wal_level" })
	if i < 0 || !strings.HasPrefix(row.Metric.Path, "inbox.wal_bytes") || row.NoData != "" {
		return p.checkMetric(row, len(c.Rows))
	}
	check := Check{Name: row.Metric.Path, Row: row, Status: Unknown, Worse: relativeRegression(row), Allowed: p.MinCountedEffect, Conclusive: true}
	check.Reason = "wal_level differs: " + c.Environments[i].A + " vs " + c.Environments[i].B
	if p.MetricsChosen {
		check.Status = Invalid
	}
	return check
}

package gate

import (
	"cmp"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/result"
)

// This file sorts the reasons of the checks into the parts of an answer: the cause of the verdict, the advice, what
// was not judged, and further remarks. format.Names and format.AllNames replace metric paths with readable names.

// Comparable reports whether the runs of the sides can be compared. If not, the checks of the metrics mean nothing.
func (r *Report) Comparable() bool {
	return !slices.ContainsFunc(r.Checks, func(c Check) bool { return c.Name == checkComparable && c.Status != Pass })
}

// Cause is what has decided a gate. The terminal and the Markdown comment share its wording.
type Cause struct {
	result.Problem

	Others      []string // the further reasons, most severe first
	Regressions int      // the further metrics that have failed, which are only counted

	stated []string // the texts of the checks that What and Others give
}

// Cause returns the first reason of the verdict, with its cause and fix if they are known.
func (r *Report) Cause() (cause Cause) {
	if r.Status == Pass {
		reason, stated := r.passReason()
		cause.What = format.Names(reason)
		cause.stated = format.AllNames(stated)
		return cause
	}
	for _, b := range r.Comparison.Broken {
		isCandidate := b.Side == r.Comparison.B.Name
		if problems := b.Run.Problems(); isCandidate && len(problems) > 0 {
			// A broken guarantee stops the gate at once, so other reasons, such as too few pairs, only follow from it.
			return Cause{Problem: problems[0]}
		}
	}
	cause.Why, cause.Fix, _ = r.Advice()
	cause.stated, cause.Regressions = r.reasons()
	if len(cause.stated) > 0 {
		cause.What = cause.stated[0]
		cause.Others = cause.stated[1:]
	}
	return cause
}

// reasons returns why the gate did not pass, most severe first. After the first reason, metrics that regressed are
// only counted.
func (r *Report) reasons() (texts []string, regressions int) {
	for _, c := range WorstFirst(r.Checks) {
		lacksVerdict := c.Status == Invalid || c.Status == Undecided
		needsValidRuns := c.Name == checkComparable || c.Name == checkValidity
		switch {
		case slices.Index(statusOrder, c.Status) <= 0:
			continue // it passed, or its status does not affect the verdict
		case c.isMetric() && !r.Comparable():
			continue // its numbers mean nothing
		case lacksVerdict && r.HasDefect():
			continue // the defect, such as a crash, may be why it could not be decided
		case r.TooBusy() && needsValidRuns:
			texts = append(texts, "the machine was too busy")
		case c.Status == Fail && c.isMetric() && len(texts) > 0:
			regressions++
		default:
			texts = append(texts, format.Names(c.Text()))
		}
	}
	return slices.Compact(texts), regressions
}

// Includes reports whether the cause already gives the reason of a check.
func (c *Cause) Includes(check *Check) bool {
	return slices.Contains(c.stated, format.Names(check.Text()))
}

// WorstFirst returns the checks by decreasing severity. A defect ranks above Invalid, since it fails the gate even if
// the runs are invalid. Evidence of harm ranks above a metric that noise leaves open. Checks that were not judged come last.
func WorstFirst(checks []Check) []Check {
	const failedByDefect, suspectedHarm, unprovenLoss Status = "defect", "suspected", "loss" // only ranks; no check has them
	order := []Status{Pass, Accepted, Undecided, unprovenLoss, suspectedHarm, Fail, Invalid, failedByDefect, Broken}
	rank := func(c *Check) int {
		switch {
		case isDefect(*c) && c.Status == Fail:
			return slices.Index(order, failedByDefect)
		case c.Status == Undecided && (c.isBehaviour() || c.Name == checkCapacity):
			return slices.Index(order, suspectedHarm)
		case isUnprovenLoss(*c):
			return slices.Index(order, unprovenLoss)
		default:
			return slices.Index(order, c.Status)
		}
	}
	return slices.SortedStableFunc(slices.Values(checks), func(a, b Check) int {
		return cmp.Compare(rank(&b), rank(&a))
	})
}

// Advice returns the cause and the fix of the check that has decided the gate, and a command that
// shows an affected message. Each may be "".
func (r *Report) Advice() (why, fix, command string) {
	for _, c := range WorstFirst(r.Checks) {
		hasAdvice := c.problem != result.Problem{} || c.details != ""
		if r.Status != Pass && r.isDecidedBy(&c) && hasAdvice {
			return c.problem.Why, c.problem.Fix, c.details
		}
	}
	return "", "", ""
}

func (r *Report) adviceNotes() (out []string) {
	why, fix, _ := r.Advice()
	if why != "" {
		out = append(out, "why: "+why)
	}
	if fix != "" {
		out = append(out, "fix: "+fix)
	}
	return out
}

// DrillsText lists the drills that have passed, and those that the baseline fails too.
func (r *Report) DrillsText() (out []string) {
	var passed []string
	for _, c := range r.Checks {
		switch name := c.DrillName(); {
		case c.IsDrill() && c.Status == Pass:
			passed = append(passed, name)
		case c.Status == Known:
			out = append(out, name+": "+c.Reason)
		}
	}
	if len(passed) > 0 {
		out = append(out, "passed "+strings.Join(passed, ", "))
	}
	return out
}

// NewDiagnoses returns the diagnoses that only the candidate has, and that do not fail the gate. It
// returns none if a run has broken a guarantee, since the answer then gives the diagnosis as the cause.
func (r *Report) NewDiagnoses() (out []string) {
	if r.Comparison.BrokeGuarantee(r.Comparison.B) {
		return nil
	}
	for _, c := range r.Checks {
		if c.isDiagnosis && c.Status == Info {
			out = append(out, c.Text())
		}
	}
	return out
}

// NotJudged returns what the verdict does not cover, apart from OutOfScope and the checks that the headline names.
// It gives a reason only where the name does not imply one.
func (r *Report) NotJudged() []string {
	var names, explained []string
	var keys []Check
	for _, c := range unmadeChecks(r.Checks) {
		switch {
		case c.isOutOfScope:
		case c.isKey:
			keys = append(keys, c)
		case c.IsDrill(), c.isValue(), c.Name == checkCapacity, c.Name == result.CheckOtherPaths:
			explained = append(explained, result.CheckWords(c.Name)+" ("+c.Reason+")")
		case !r.Status.mayBeMerged(): // otherwise the headline names it
			names = append(names, c.Name)
		}
	}
	return slices.Concat(byReason(keys), names, explained, r.metricsNotJudged())
}

// NotJudgedInFull returns all that the verdict does not cover, each with its reason.
func (r *Report) NotJudgedInFull() []string {
	var checks, drills []string
	for _, c := range unmadeChecks(r.Checks) {
		if c.IsDrill() {
			drills = append(drills, c.Name+" ("+c.Reason+")")
		} else {
			checks = append(checks, format.Names(c.Text()))
		}
	}
	if !r.Comparable() {
		return append(checks, "performance")
	}
	return slices.Concat(checks, drills, r.metricsNotJudged())
}

// unmadeChecks returns the checks other than metrics that runs of the candidate could not make.
func unmadeChecks(checks []Check) []Check {
	return filter(checks, func(c Check) bool { return c.Status == Unknown && !c.isMetric() })
}

func (r *Report) metricsNotJudged() (out []string) {
	var unmeasured []string
	var unjudged []Check
	for _, c := range r.Checks {
		switch {
		case !c.isUnjudgedMetric():
			continue
		case c.Reason == noFault:
			continue // without a fault there is no recovery to judge
		case c.Reason == compare.NoCommonEnd:
			continue // the check "latency" reports that the sides' times end at different points
		case c.Reason == notMeasured:
			unmeasured = append(unmeasured, c.Name)
		default:
			unjudged = append(unjudged, c)
		}
	}
	out = byReason(unjudged)
	unmeasured = append(unmeasured, r.Comparison.Absent...) // no run has these, so they were not compared
	isSpillwaysOwnCost := func(path string) bool { return strings.HasPrefix(path, compare.OwnCostPrefix) }
	unmeasured = slices.DeleteFunc(unmeasured, isSpillwaysOwnCost) // by default, it is not judged anyway
	if len(unmeasured) > 0 {
		out = append(out, strings.Join(format.AllNames(unmeasured), ", ")+" ("+result.NotMeasured+")")
	}
	return out
}

// byReason returns a text for each distinct reason of the checks, in the form "name, name (reason)". An early
// failure leaves most metrics open, so those are only counted: "9 metrics (too few pairs)".
func byReason(checks []Check) (out []string) {
	var reasons []string
	names := map[string][]string{}
	for _, c := range checks {
		name := c.Name
		if c.isMetric() {
			name = result.NameOf(name)
		}
		names[c.Reason] = append(names[c.Reason], name)
		if len(names[c.Reason]) == 1 {
			reasons = append(reasons, c.Reason)
		}
	}
	for _, reason := range reasons {
		text := strings.Join(names[reason], ", ")
		if n := len(names[reason]); reason == tooFewPairs && n > 1 {
			text = result.Plural(n, "metric")
		}
		out = append(out, text+" ("+reason+")")
	}
	return out
}

// isCoverage reports whether the check has passed, and its reason only says what was compared.
func (c *Check) isCoverage() bool {
	describesCoverage := c.Name == checkValues || c.Name == checkCapacity
	return c.Status == Pass && describesCoverage
}

// Covered says which values were compared, and how fast a backlog drained.
func (r *Report) Covered() (out []string) {
	for _, c := range r.Checks {
		if c.isCoverage() {
			out = append(out, c.Text())
		}
	}
	return out
}

// Reservations returns the reservations about checks that passed, and the warnings that no other line
// of the answer covers.
func (r *Report) Reservations() (out []string) {
	cause := r.Cause()
	for _, c := range r.Checks {
		hasOwnLine := c.IsDrill() || c.isCoverage() // see DrillsText and Covered
		isReservation := c.Status == Pass && c.Reason != "" && !hasOwnLine
		if isReservation && !cause.Includes(&c) {
			out = append(out, c.Text())
		}
	}
	return format.AllNames(append(out, r.Comparison.Warnings.Main()...))
}

// Remarks returns the texts of the checks that did not fail but have something to report, apart from
// metrics, drills and the Cause.
func (r *Report) Remarks() (texts []string) {
	cause := r.Cause()
	for _, c := range r.Checks {
		isRemark := !c.isMetric() && !c.IsDrill() && slices.Contains([]Status{Info, Accepted, Known}, c.Status)
		if isRemark && !cause.Includes(&c) {
			texts = append(texts, c.Text())
		}
	}
	return format.AllNames(texts)
}

// MetricReasons explains the metrics that failed, were accepted, or would fail if they were judged,
// apart from the Cause.
func (r *Report) MetricReasons() (texts []string) {
	if !r.Comparable() {
		return nil
	}
	cause := r.Cause()
	for _, c := range r.Checks {
		isExplained := c.isMetric() && c.Reason != "" && slices.Contains([]Status{Fail, Accepted, Info}, c.Status)
		if isExplained && !isUnjudgedOwnCost(c.Name, c.Status) && !cause.Includes(&c) {
			texts = append(texts, c.Text())
		}
	}
	return slices.Compact(format.AllNames(texts))
}

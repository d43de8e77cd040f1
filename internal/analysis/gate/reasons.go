package gate

import (
	"cmp"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/result"
)

// Comparable reports whether the outcomes of the metrics mean anything.
func (r *Report) Comparable() bool {
	return !slices.ContainsFunc(r.Checks, func(c Check) bool { return c.Name == checkComparable && c.Status != Pass })
}

// Cause is what has decided a gate, in the words of every format.
type Cause struct {
	result.Problem

	Others      []string // the further reasons, most severe first
	Regressions int      // the further metrics that have failed, which are only counted
}

// Cause returns the first reason of the verdict, with its cause and fix if they are known.
func (r *Report) Cause() (cause Cause) {
	if r.Status == Pass {
		cause.What = format.Names(r.Reason())
		return cause
	}
	for _, b := range r.Comparison.Broken {
		if problems := b.Run.Problems(); b.Side == r.Comparison.B.Name && len(problems) > 0 {
			return Cause{Problem: problems[0]} // the gate has stopped, which explains the other reasons
		}
	}
	cause.Why, cause.Fix, _ = r.Advice()
	var texts []string
	if texts, cause.Regressions = r.reasons(); len(texts) > 0 {
		cause.What = texts[0]
		cause.Others = texts[1:]
	}
	return cause
}

// reasons returns why the gate did not pass, most severe first. After the first reason, metrics that regressed are
// only counted.
func (r *Report) reasons() (texts []string, regressions int) {
	for _, c := range WorstFirst(r.Checks) {
		isMetric := c.Row != nil
		lacksVerdict := c.Status == Invalid || c.Status == Undecided
		needsValidRuns := c.Name == checkComparable || c.Name == checkValidity
		switch {
		case slices.Index(statusOrder, c.Status) <= 0: // it passed, or does not count
		case isMetric && !r.Comparable():
		case lacksVerdict && r.HasDefect(): // it may follow from the defect
		case r.TooBusy() && needsValidRuns:
			texts = append(texts, "the machine was too busy")
		case c.Status == Fail && isMetric && len(texts) > 0:
			regressions++
		default:
			texts = append(texts, format.Names(c.Text()))
		}
	}
	return slices.Compact(texts), regressions
}

// Includes reports whether the cause gives the reason of a check.
func (c *Cause) Includes(check *Check) bool {
	text := format.Names(check.Text())
	return c.What == text || slices.Contains(c.Others, text)
}

// WorstFirst returns the checks by decreasing severity.
func WorstFirst(checks []Check) []Check {
	order := slices.Insert(slices.Clone(statusOrder), 1, Accepted) // after Pass
	// The ranks are doubled, which leaves room between two statuses.
	rank := func(c *Check) int {
		if isDefect(*c) && c.Status == Fail { // between Invalid and Broken
			return 2*slices.Index(order, Broken) - 1
		}
		return 2 * slices.Index(order, c.Status)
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
		switch name := strings.TrimPrefix(c.Name, drillPrefix); {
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
// returns none if a run has broken a guarantee, whose cause they are.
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

// NotJudged returns what the verdict does not cover, apart from the checks that the headline names.
func (r *Report) NotJudged() (out []string) {
	if r.Status != Pass && r.Status != Undecided {
		out = r.Unchecked()
	}
	for _, c := range r.Checks {
		showsReason := c.IsDrill() || c.isValue() || c.Name == checkCapacity
		if c.Status == Unknown && showsReason {
			out = append(slices.DeleteFunc(out, func(name string) bool { return name == c.Name }), c.Name+" ("+c.Reason+")")
		}
	}
	return append(out, r.metricsNotJudged()...)
}

func (r *Report) metricsNotJudged() (out []string) {
	var unmeasured []string
	var unjudged []Check
	for _, c := range r.Checks {
		switch {
		case !c.isUnjudgedMetric() || c.Reason == noFault || c.Reason == compare.NoCommonEnd:
		case c.Reason == notMeasured:
			unmeasured = append(unmeasured, c.Name)
		default:
			unjudged = append(unjudged, c)
		}
	}
	out = append(out, byReason(unjudged)...)
	unmeasured = slices.DeleteFunc(append(unmeasured, r.Comparison.Absent...), func(path string) bool { return strings.HasPrefix(path, compare.OwnCostPrefix) })
	if len(unmeasured) > 0 {
		out = append(out, strings.Join(format.AllNames(unmeasured), ", ")+" ("+result.NotMeasured+")")
	}
	return out
}

// byReason names the checks, and gives each reason once.
func byReason(checks []Check) (out []string) {
	var reasons []string
	names := map[string][]string{}
	for _, c := range checks {
		names[c.Reason] = append(names[c.Reason], result.NameOf(c.Name))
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
	for _, c := range r.Checks {
		isReservation := c.Status == Pass && c.Reason != "" && !c.IsDrill() && !c.isCoverage()
		isInHeadline := isReservation && r.Status == Pass && c.Text() == r.Reason()
		if isReservation && !isInHeadline {
			out = append(out, c.Text())
		}
	}
	return format.AllNames(append(out, compare.MainWarnings(r.comparisonWarnings())...))
}

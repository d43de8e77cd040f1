package gate

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/result"
)

// maxName limits the profile's name in the headline of a screen.
const maxName = 40

// minMetricsShown is the number of metrics that a full screen keeps: as many as a gate has tails.
const minMetricsShown = 4

// longChecksum matches the checksum that stands for a file in a setting. A screen shows its start.
var longChecksum = regexp.MustCompile(`(sha256:[0-9a-f]{8})[0-9a-f]{56}`)

// Screen returns the answer that fits a screen, without its links. columns is the width of the
// terminal, or 0.
func (r *Report) Screen(columns int) result.Screen {
	verdict, outcome := r.verdict()
	reason, fields := r.screenProblem()
	if reason == "" {
		reason, fields = r.screenReasons()
	}
	if reason != "" {
		outcome += "; " + reason
	}
	s := result.Screen{Verdict: verdict, Headline: result.Clip(r.Name, maxName) + ": " + outcome + result.Clip(r.limits(), format.MaxClause)}
	unjudged := r.notJudged()
	switch {
	case r.comparable():
		s.Fields = format.Table(r.screenTable(), minMetricsShown, columns, 4, 1, 2, 3)
	case r.Status == Broken:
		unjudged = append(r.unchecked(), "performance")
	default:
		unjudged = nil // the verdict says that nothing was judged
	}
	revisions := []result.Field{format.List("Accepted", 2, r.AcceptedFor...), format.List("To accept", 2, r.howToAccept()), format.List("Base", 2, r.Base)}
	s.Fields = slices.Concat(s.Fields, fields, revisions, r.Comparison.Busy().Fields(r.Status == Undecided || r.TooBusy()), []result.Field{
		format.List("Confidence", 2, format.Names(r.Certainty())),
		format.List("Not checked", 2, unjudged...),
		format.List("Changed", 1, longChecksum.ReplaceAllString(strings.Join(r.Comparison.Summary("").Settings, "; "), "$1")),
		format.List("Notes", 1, r.screenNotes()...),
	})
	return s
}

// comparable reports whether the outcomes of the metrics mean anything.
func (r *Report) comparable() bool {
	return !slices.ContainsFunc(r.Checks, func(c Check) bool { return c.Name == checkComparable && c.Status != Pass })
}

// screenProblem returns what broke a guarantee in the candidate, and fields with cause and fix. what
// is "" if nothing did, or if the run does not tell.
func (r *Report) screenProblem() (what string, fields []result.Field) {
	for _, b := range r.Comparison.Broken {
		if problems := b.Run.Problems(); b.Side == r.Comparison.B.Name && len(problems) > 0 {
			p := problems[0]
			return result.Clip(p.What, format.MaxClause), []result.Field{format.List("Why", 3, p.Why), format.List("Fix", 3, p.Fix)}
		}
	}
	return "", nil
}

// screenReasons returns the reason for the headline, and the others that the table does not show.
func (r *Report) screenReasons() (first string, fields []result.Field) {
	if r.Status == Pass {
		return result.Clip(format.Names(r.reason()), format.MaxClause), nil
	}
	reasons, regressions := r.reasons()
	if len(reasons) == 0 || utf8.RuneCountInString(result.Plain(reasons[0])) > format.MaxClause {
		return "", []result.Field{format.List("Why", 3, reasons...)}
	}
	if first = reasons[0]; regressions > 0 && r.Status == Fail {
		first += fmt.Sprintf(" (and %d more)", regressions)
	}
	return first, []result.Field{format.List("Also", 3, reasons[1:]...)}
}

// reasons returns why the gate did not pass, most severe first. After the first reason, metrics that
// regressed are only counted.
func (r *Report) reasons() (texts []string, regressions int) {
	for _, c := range worstFirst(r.Checks) {
		switch {
		case slices.Index(statusOrder, c.Status) <= 0: // it passed, or does not count
		case c.Row != nil && !r.comparable():
		case r.TooBusy() && (c.Name == checkComparable || c.Name == checkValidity):
			texts = append(texts, "the machine was too busy")
		case c.Status == Fail && c.Row != nil && len(texts) > 0:
			regressions++
		default:
			texts = append(texts, format.Names(c.text()))
		}
	}
	return slices.Compact(texts), regressions
}

// worstFirst returns the checks by decreasing severity.
func worstFirst(checks []Check) []Check {
	order := slices.Insert(slices.Clone(statusOrder), 1, Accepted) // after Pass
	return slices.SortedStableFunc(slices.Values(checks), func(a, b Check) int {
		return cmp.Compare(slices.Index(order, b.Status), slices.Index(order, a.Status))
	})
}

// screenTable returns the judged metrics and the tails, worst first. It leaves out those that are 0
// on both sides, and spillway's own cost unless that is judged or would have failed.
func (r *Report) screenTable() [][]string {
	checks := slices.DeleteFunc(worstFirst(r.Checks), func(c Check) bool {
		return c.Row == nil || c.Row.NoData != "" || c.Status == Noisy || c.Status == Unknown ||
			(c.Status == Pass || c.Status == Info) && c.Row.A == 0 && c.Row.B == 0 || c.Status == Info && !c.IsTailMetric && c.Reason == ""
	})
	rows := [][]string{{"metric", "baseline", "candidate", "worse by", "allowed", "outcome"}}
	for _, c := range checks {
		by, allowed := c.margins()
		rows = append(rows, append(c.Row.Summary().Cells()[:3], by, allowed, string(c.Status)))
	}
	return rows
}

// notJudged returns what the verdict does not cover, apart from the checks that the headline names.
func (r *Report) notJudged() (out []string) {
	if r.Status != Pass && r.Status != Undecided {
		out = r.unchecked()
	}
	var unmeasured []string
	var open []Check
	for _, c := range r.Checks {
		switch {
		case c.Row == nil || c.Status != Unknown && c.Status != Noisy || c.Reason == noFault || c.Reason == compare.NoCommonEnd:
		case c.Reason == notMeasured:
			unmeasured = append(unmeasured, c.Name)
		default:
			open = append(open, c)
		}
	}
	out = append(out, byReason(open)...)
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
		if names[c.Reason] = append(names[c.Reason], result.NameOf(c.Name)); len(names[c.Reason]) == 1 {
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

// screenNotes returns the reservations about checks that passed, and the warnings that no other field
// covers.
func (r *Report) screenNotes() (out []string) {
	for _, c := range r.Checks {
		if c.Status == Pass && c.Reason != "" && (r.Status != Pass || c.text() != r.reason()) {
			out = append(out, c.text())
		}
	}
	return format.AllNames(append(out, compare.MainWarnings(r.warnings())...))
}

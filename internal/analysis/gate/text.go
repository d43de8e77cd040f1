package gate

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/result"
)

// Headline summarises the verdict and the next step in one line. It names metrics by their paths.
func (r *Report) Headline() string {
	word, outcome := r.verdict()
	if outcome == "" {
		return word + "  " + r.Name
	}
	return fmt.Sprintf("%s  %s: %s; %s%s", word, r.Name, outcome, r.reason(), r.limits())
}

const noVerdict = "NO VERDICT"

// verdict returns the first word of an answer, and what it means. That is "" for an unset status.
func (r *Report) verdict() (word, outcome string) {
	switch {
	case r.LacksData():
		return "UNDECIDED", "too many runs of the candidate are invalid"
	case r.Status == Undecided:
		return "UNDECIDED", "rerun with more pairs, longer runs or a quieter machine"
	case r.Status == Pass && len(r.AcceptedFor) > 0:
		return "PASS", "OK to merge, with an accepted slowdown"
	case r.Status == Pass:
		return "PASS", "OK to merge"
	case r.Status == Fail:
		return "FAIL", "regression"
	case r.Status == Broken:
		return "FAIL", "broken guarantee"
	case r.Status == Invalid:
		return "INVALID", "cannot be judged"
	default:
		return noVerdict, ""
	}
}

// limits returns the end of the headline: what the verdict does not cover. It may be "".
func (r *Report) limits() (text string) {
	if r.Status == Pass || r.Status == Undecided { // the two that may let a change in
		text = result.NotChecked(slices.Concat(r.unchecked(), r.undecidedMetrics()))
	}
	if r.Caveat != "" {
		text += "; " + r.Caveat
	}
	return text
}

// unchecked returns the names of the checks that runs of the candidate could not make.
func (r *Report) unchecked() (names []string) {
	for _, c := range r.Checks {
		if c.Status == Unknown && c.Row == nil {
			names = append(names, c.Name)
		}
	}
	return names
}

// undecidedMetrics returns the names of the metrics that a gate with counts could not judge. A tail that no
// run has is not among them.
func (r *Report) undecidedMetrics() (names []string) {
	for _, c := range r.Checks {
		if r.counts && c.Row != nil && (c.Status == Unknown || c.Status == Noisy) && (!c.IsTailMetric || c.Row.NoData == "") {
			names = append(names, result.NameOf(c.Name))
		}
	}
	return names
}

// reason describes the checks that determined the status.
func (r *Report) reason() string {
	if r.Status == Pass && len(r.AcceptedFor) > 0 {
		return r.accepted()
	}
	if r.Status == Pass {
		if c := r.worstMetric(func(c *Check) bool {
			return c.Status == Pass && c.Worse >= minMentionedRegression && (c.Significant || c.scale == 0 && c.Worse > c.Row.Noise)
		}); c != nil {
			return fmt.Sprintf("%s is worse by %s, within the %s allowed", c.Name, c.formatShare(c.Worse), c.formatShare(c.Allowed))
		}
		if i := slices.IndexFunc(r.Checks, func(c Check) bool { return c.Row == nil && !c.Conclusive }); i >= 0 {
			return r.Checks[i].text()
		}
		text := fmt.Sprintf("no worse than its baseline in %d metrics", r.judgedCount())
		if c := r.worstMetric(func(c *Check) bool { return c.LimitIsMinWait && c.Status == Pass }); c != nil {
			text += fmt.Sprintf(" (%s may increase by %s)", c.Name, c.formatShare(c.Allowed))
		}
		return text
	}
	var why []string
	for _, c := range r.Checks {
		if c.Status == r.Status {
			why = append(why, c.text())
		}
	}
	return strings.Join(why, "; ")
}

// text returns a check's reason, after its name unless the reason stands by itself.
func (c *Check) text() string {
	switch {
	case c.standsAlone, c.Name == checkGuarantees, c.Name == checkComparable, c.Name == checkLatency:
		return c.Reason
	case c.Name == checkValidity:
		return "the candidate is " + c.Reason
	default:
		return c.Name + ": " + c.Reason
	}
}

// worstMetric returns the matching metric with the largest regression, or nil.
func (r *Report) worstMetric(match func(*Check) bool) (found *Check) {
	for i := range r.Checks {
		if c := &r.Checks[i]; c.Row != nil && match(c) && (found == nil || c.Worse > found.Worse) {
			found = c
		}
	}
	return found
}

// minMentionedRegression is the smallest regression that the headline of a pass mentions: 0.05 %.
const minMentionedRegression = 0.0005

// Certainty describes the confidence in a pass or a failure. It returns "" for other statuses.
func (r *Report) Certainty() string {
	pairs := len(r.Comparison.A.Runs)
	sample := fmt.Sprintf("%d pairs", pairs)
	if !r.Comparison.Paired {
		sample = fmt.Sprintf("%d recorded runs and %d new ones", pairs, len(r.Comparison.B.Runs))
	}
	switch r.Status {
	case Fail:
		return r.evidence(sample)
	case Pass:
		if r.counts {
			return "based on " + sample + "; the limits are those that their noise allows"
		}
		if r.CanStop() && len(r.AcceptedFor) == 0 && !slices.ContainsFunc(r.Checks, func(c Check) bool { return !c.Conclusive }) {
			return fmt.Sprintf("high after %s; a regression beyond the limits has at most a %.0f %% chance of such a result", sample, 100*passRisk)
		}
		return fmt.Sprintf("based on the medians of %s; run-to-run noise is up to %s", sample, format.Magnitude(r.noise()))
	default:
		return ""
	}
}

// evidence describes the evidence for a failure, using the metric with the largest regression.
func (r *Report) evidence(sample string) string {
	top := r.worstMetric(func(c *Check) bool { return c.Status == Fail })
	if top == nil || !r.Comparison.Paired {
		return "the difference is significant over " + sample
	}
	worsePairs := 0
	for _, ratio := range top.Row.Ratios {
		if ratio != 1 && ratio > 1 != top.Row.Metric.HigherIsBetter() {
			worsePairs++
		}
	}
	return fmt.Sprintf("%s was worse in %d of %d pairs", top.Name, worsePairs, len(top.Row.Ratios))
}

// noise returns the largest noise among the timed metrics.
func (r *Report) noise() (noise float64) {
	for _, c := range r.Checks {
		if c.Row != nil && !c.Row.Metric.Counted && !c.IsTailMetric {
			noise = max(noise, c.Row.Noise)
		}
	}
	return noise
}

// judgedCount returns the number of metrics that were judged.
func (r *Report) judgedCount() (n int) {
	for _, c := range r.Checks {
		if c.Row != nil && c.Status != Info && c.Status != Unknown && c.Status != Noisy {
			n++
		}
	}
	return n
}

// cells returns the table of metrics, or nil if there are none.
func (a *Answer) cells() [][]string {
	if len(a.Metrics) == 0 {
		return nil
	}
	rows := [][]string{{"metric", "baseline", "candidate", "change", a.Interval, "noise", "worse by", "allowed", "outcome"}}
	for _, m := range a.Metrics {
		rows = append(rows, append(m.Cells(), m.WorseBy, m.Allowed, m.Outcome))
	}
	return rows
}

// margins formats a metric's regression and its limit.
func (c *Check) margins() (worseBy, allowed string) {
	switch {
	case c.Row.NoData != "":
		return "-", "-"
	case c.Status == Info:
		return c.change(), "-"
	default:
		return c.change(), c.formatShare(c.Allowed)
	}
}

// change formats a metric's regression with its sign.
func (c *Check) change() string {
	switch {
	case !c.LimitIsMinWait && c.scale == 0:
		return format.Change(c.Worse)
	case c.Worse > 0:
		return "+" + c.formatShare(c.Worse)
	default:
		return c.formatShare(c.Worse)
	}
}

// notes returns the reasons that are not in the headline, the differing settings, and the warnings.
func (r *Report) notes() (out []string) {
	out = r.changeNotes()
	for _, c := range r.Checks {
		if c.Reason != "" && (c.Status == Pass || c.Status != r.Status) {
			out = append(out, fmt.Sprintf("%s (%s): %s", c.Name, c.Status, c.Reason))
		}
	}
	if busy := r.Comparison.Busy(); r.Status == Undecided && busy.Invalid == 0 { // for invalid runs, it is a warning
		out = append(out, busy.Notes()...)
	}
	for _, d := range r.Comparison.Settings {
		out = append(out, "setting "+d.String())
	}
	out = append(out, r.warnings()...)
	if len(r.Comparison.Absent) > 0 {
		out = append(out, notMeasured+": "+strings.Join(r.Comparison.Absent, ", "))
	}
	return out
}

func (r *Report) warnings() []string {
	tooFew := r.Comparison.TooFewRunsText() // a warning about the rank-based test only; if it affects the verdict, a check reports it
	return slices.DeleteFunc(slices.Clone(r.Comparison.Warnings), func(w string) bool { return w == tooFew })
}

// Text writes the whole report as text.
func (r *Report) Text(w io.Writer) error { return r.Answer("").Text(w) }

// Text writes the whole answer as text, without the next command.
func (a *Answer) Text(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n", result.Plain(format.Names(a.Headline)))
	if a.Certainty != "" {
		fmt.Fprintf(&b, "%s\n", result.Plain(format.Names(a.Certainty)))
	}
	if rows := a.cells(); rows != nil {
		fmt.Fprintf(&b, "\n%s\n", strings.Join(result.AlignTable(rows), "\n"))
	}
	result.WriteList(&b, "Notes", format.AllNames(a.Notes))
	_, err := io.WriteString(w, b.String())
	return err
}

// Markdown writes the report for a CI job summary or a pull request comment.
func (r *Report) Markdown(w io.Writer) error {
	var b strings.Builder
	a := r.Answer("")
	fmt.Fprintf(&b, "**%s**\n", result.EscapeMarkdown(format.Names(a.Headline)))
	if a.Certainty != "" {
		fmt.Fprintf(&b, "\n%s\n", result.EscapeMarkdown(format.Names(a.Certainty)))
	}
	for i, row := range a.cells() {
		for k := range row {
			row[k] = result.EscapeMarkdown(row[k])
		}
		if i == 0 {
			fmt.Fprintf(&b, "\n| %s |\n|---|%s\n", strings.Join(row, " | "), strings.Repeat("---:|", len(row)-1))
		} else {
			fmt.Fprintf(&b, "| %s |\n", strings.Join(row, " | "))
		}
	}
	if len(a.Notes) > 0 {
		fmt.Fprintln(&b)
	}
	for _, note := range a.Notes {
		fmt.Fprintf(&b, "- %s\n", result.EscapeMarkdown(format.Names(note)))
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// JUnit writes a test case for each check. Undecided checks are failures.
func (r *Report) JUnit(w io.Writer) error {
	s := result.Suite{Name: "spillway gate " + result.Plain(r.Name)}
	for _, c := range r.Checks {
		testCase := result.Case{Name: result.Plain(c.Name), Class: "spillway.gate"}
		switch why := result.Plain(fmt.Sprintf("%s: %s", c.Status, cmp.Or(c.Reason, "not judged"))); c.Status {
		case Pass:
		case Noisy, Unknown, Info, Accepted:
			testCase.Skipped = &result.Reason{Message: why}
		default:
			testCase.Failure = &result.Reason{Message: why}
		}
		if c.Row != nil && c.Row.NoData == "" {
			testCase.Output = fmt.Sprintf("baseline %g, candidate %g, worse by %s, allowed %s", c.Row.A, c.Row.B, c.change(), c.formatShare(c.Allowed))
		}
		s.Cases = append(s.Cases, testCase)
	}
	return result.WriteJUnit(w, s)
}

package gate

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/result"
)

// Headline says in one line what came out and what to do.
func (r *Report) Headline() string {
	words := map[Status]string{
		Pass: "PASS  %s: it may be merged; ", Fail: "FAIL  %s: do not merge it as it is; ", Broken: "FAIL  %s: do not merge it; ",
		Undecided: "UNDECIDED  %s: run it again with more pairs, longer, or on a quieter machine; ", Invalid: "INVALID  %s: nothing was decided; ",
	}[r.Status]
	if words == "" {
		return "NO VERDICT  " + r.Name
	}
	return fmt.Sprintf(words, r.Name) + r.reason()
}

// reason says what decided.
func (r *Report) reason() string {
	if r.Status == Pass {
		if c := r.most(func(c *Check) bool {
			return c.Status == Pass && c.Worse >= minWorse && (c.Clear || !c.Tail && c.Worse > c.Row.Noise)
		}); c != nil {
			return fmt.Sprintf("%s is worse by %s, within the %s allowed", c.Name, c.size(c.Worse), c.size(c.Allowed))
		}
		if i := slices.IndexFunc(r.Checks, func(c Check) bool { return c.Row == nil && !c.Sure }); i >= 0 {
			return r.Checks[i].Name + ": " + r.Checks[i].Reason
		}
		words := fmt.Sprintf("no worse than its baseline in %d metrics", r.metrics())
		if c := r.most(func(c *Check) bool { return c.ByWait && c.Status == Pass }); c != nil {
			words += fmt.Sprintf(", where %s may be longer by %s", c.Name, c.size(c.Allowed))
		}
		return words
	}
	var why []string
	for _, c := range r.Checks {
		if c.Status == r.Status {
			why = append(why, c.Name+": "+c.Reason)
		}
	}
	return strings.Join(why, "; ")
}

// most returns the metric that is worse by most, of those that are asked for; nil for none.
func (r *Report) most(asked func(*Check) bool) (most *Check) {
	for i := range r.Checks {
		if c := &r.Checks[i]; c.Row != nil && asked(c) && (most == nil || c.Worse > most.Worse) {
			most = c
		}
	}
	return most
}

// minWorse is the smallest change that a text shows.
const minWorse = 0.0005

// Certainty says how sure the answer is, and why; "" where the first line has said it all.
func (r *Report) Certainty() string {
	pairs := len(r.Comparison.A.Runs)
	of := fmt.Sprintf("%d pairs", pairs)
	if !r.Comparison.Paired {
		of = fmt.Sprintf("%d recorded runs and %d new ones", pairs, len(r.Comparison.B.Runs))
	}
	switch r.Status {
	case Fail:
		return "How sure: " + r.against(of)
	case Pass:
		if r.Settled() && !slices.ContainsFunc(r.Checks, func(c Check) bool { return !c.Sure }) {
			return fmt.Sprintf("How sure: very, after %s; a regression beyond the limits has at most a %.0f %% chance of such a result", of, 100*passRisk)
		}
		return fmt.Sprintf("How sure: judged by the medians of %s; their noise, measured between runs of the same side, is up to %s", of, compare.Share(r.noise()))
	default:
		return ""
	}
}

// against says how many runs speak against the candidate, in the metric that is worse by most.
func (r *Report) against(of string) string {
	most := r.most(func(c *Check) bool { return c.Status == Fail })
	if most == nil || !r.Comparison.Paired {
		return "chance does not explain it, by " + of
	}
	slower := 0
	for _, ratio := range most.Row.Ratios {
		if ratio != 1 && ratio > 1 != most.Row.Metric.HigherIsBetter() {
			slower++
		}
	}
	return fmt.Sprintf("%s was worse in %d of %s", most.Name, slower, of)
}

// noise returns the largest noise of the times.
func (r *Report) noise() (noise float64) {
	for _, c := range r.Checks {
		if c.Row != nil && !c.Row.Metric.Counted && !c.Tail {
			noise = max(noise, c.Row.Noise)
		}
	}
	return noise
}

// metrics returns how many were judged.
func (r *Report) metrics() (n int) {
	for _, c := range r.Checks {
		if c.Row != nil && c.Status != Info && c.Status != Unknown {
			n++
		}
	}
	return n
}

// cells are the table of metrics.
func (r *Report) cells() [][]string {
	rows := [][]string{{"metric", "baseline", "candidate", "change", r.Comparison.Interval(), "noise", "worse by", "allowed", "outcome"}}
	for _, c := range r.Checks {
		if c.Row == nil {
			continue
		}
		by, allowed := c.margins()
		rows = append(rows, append(c.Row.Cells(), by, allowed, string(c.Status)))
	}
	return rows
}

// margins writes by how much a metric is worse, and may be.
func (c *Check) margins() (worseBy, allowed string) {
	switch {
	case c.Row.NoData != "":
		return "-", "-"
	case c.Status == Info:
		return c.change(), "-"
	default:
		return c.change(), c.size(c.Allowed)
	}
}

// change writes by how much a metric is worse, with its sign.
func (c *Check) change() string {
	switch {
	case !c.ByWait && !c.Tail:
		return compare.Percent(c.Worse)
	case c.Worse > 0:
		return "+" + c.size(c.Worse)
	default:
		return c.size(c.Worse)
	}
}

// notes are what is to be said of the checks and is not in the headline, and the warnings.
func (r *Report) notes() (out []string) {
	for _, c := range r.Checks {
		if c.Reason != "" && (c.Status == Pass || c.Status != r.Status) {
			out = append(out, fmt.Sprintf("%s (%s): %s", c.Name, c.Status, c.Reason))
		}
	}
	for _, d := range r.Comparison.Settings {
		out = append(out, "setting "+d.String())
	}
	tooFew := r.Comparison.TooFew() // for a test by order, which few pairs do without; where that is needed, a check says so
	out = append(out, slices.DeleteFunc(slices.Clone(r.Comparison.Warnings), func(w string) bool { return w == tooFew })...)
	if len(r.Comparison.Absent) > 0 {
		out = append(out, "not measured in any run: "+strings.Join(r.Comparison.Absent, ", "))
	}
	return out
}

// Text writes the report for people.
func (r *Report) Text(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n", result.Plain(r.Headline()))
	if words := r.Certainty(); words != "" {
		fmt.Fprintf(&b, "%s\n", result.Plain(words))
	}
	fmt.Fprintln(&b)
	for _, line := range result.Align(r.cells()) {
		fmt.Fprintln(&b, line)
	}
	result.List(&b, "Notes", r.notes())
	_, err := io.WriteString(w, b.String())
	return err
}

// Markdown writes the report for the summary of a CI job or a comment on a change.
func (r *Report) Markdown(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "**%s**\n\n", result.Markdown(r.Headline()))
	if words := r.Certainty(); words != "" {
		fmt.Fprintf(&b, "%s\n\n", result.Markdown(words))
	}
	for i, row := range r.cells() {
		for k := range row {
			row[k] = result.Markdown(row[k])
		}
		fmt.Fprintf(&b, "| %s |\n", strings.Join(row, " | "))
		if i == 0 {
			fmt.Fprintf(&b, "|---|%s\n", strings.Repeat("---:|", len(row)-1))
		}
	}
	if notes := r.notes(); len(notes) > 0 {
		fmt.Fprintln(&b)
		for _, note := range notes {
			fmt.Fprintf(&b, "- %s\n", result.Markdown(note))
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// JUnit writes a case for each check. What could not be decided failed.
func (r *Report) JUnit(w io.Writer) error {
	s := result.Suite{Name: "spillway gate " + result.Plain(r.Name)}
	for _, c := range r.Checks {
		one := result.Case{Name: result.Plain(c.Name), Class: "spillway.gate"}
		switch why := result.Plain(fmt.Sprintf("%s: %s", c.Status, cmp.Or(c.Reason, "not judged"))); c.Status {
		case Pass:
		case Noisy, Unknown, Info:
			one.Skipped = &result.Reason{Message: why}
		default:
			one.Failure = &result.Reason{Message: why}
		}
		if c.Row != nil && c.Row.NoData == "" {
			one.Output = fmt.Sprintf("baseline %g, candidate %g, worse by %s, allowed %s", c.Row.A, c.Row.B, c.change(), c.size(c.Allowed))
		}
		s.Cases = append(s.Cases, one)
	}
	return result.WriteJUnit(w, s)
}

package terminal

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"spillway/internal/analysis/series"
	"spillway/internal/drill"
	"spillway/internal/report/table"
	"spillway/internal/result"
)

// statusWord returns the status as it is displayed.
func statusWord(s drill.Status) string {
	return map[drill.Status]string{drill.Pass: "pass", drill.Fail: "FAIL", drill.Inconclusive: "????", drill.Skipped: "skip"}[s]
}

// DrillAnswer writes the answer of a drill command for a terminal.
func DrillAnswer(w io.Writer, a *drill.Answer) error {
	if !a.BuiltIn {
		return Suite(w, &a.Report)
	}
	if err := Drills(w, a.Drills); err != nil || a.Incomplete == "" {
		return err
	}
	_, err := fmt.Fprintf(w, "\nIncomplete: %s\n", table.OneLine(a.Incomplete))
	return err
}

// Suite writes the report for a terminal.
func Suite(w io.Writer, r *drill.Report) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s  %s: %s\n\n", r.Verdict().Word(), table.OneLine(r.Name), table.OneLine(r.Headline()))
	rows := r.Rows()
	width := 0
	for i := range rows {
		width = max(width, len(rows[i].Title))
	}
	for i := range rows {
		o := &rows[i]
		fmt.Fprintf(&b, "  %s  %-*s  %s\n", statusWord(o.Status), width, table.OneLine(o.Title), table.OneLine(o.Line()))
		for _, note := range slices.Concat(o.FurtherDefects(), o.Diff, table.DrillNotes(o)) {
			fmt.Fprintf(&b, "        %-*s  %s\n", width, "", table.OneLine(note))
		}
	}
	if footer := suiteFooter(r); len(footer) > 0 {
		fmt.Fprintf(&b, "\n  %s\n", strings.Join(footer, "\n  "))
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// suiteFooter returns each distinct remedy and warning, and the commands for the first failed drill, or
// else for the first inconclusive one.
func suiteFooter(r *drill.Report) (lines []string) {
	add := func(label string, texts ...string) {
		for _, text := range texts {
			if text != "" {
				lines = append(lines, fmt.Sprintf("%-11s %s", label+":", table.OneLine(text)))
			}
		}
	}
	add("Fix", r.Remedies()...)
	add("Covered", r.Covered())
	add("Omitted", r.Omitted())
	for _, c := range drill.Unchecked(r.Drills) {
		add("Unchecked", result.CheckWords(c.Name)+": "+c.Evidence)
	}
	add("Warning", r.Warnings()...)
	for _, status := range []drill.Status{drill.Fail, drill.Inconclusive} {
		if i := slices.IndexFunc(r.Drills, func(o drill.Result) bool { return o.Status == status }); i >= 0 {
			add("Details", r.Drills[i].Details)
			add("Reproduce", r.Drills[i].Reproduce)
			break
		}
	}
	add("Report", r.Page)
	return lines
}

// Drills writes the outcomes as a text table.
func Drills(w io.Writer, all []drill.Result) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "drill\toutcome\tseconds\tevidence")
	var reused series.Reused
	for i := range all {
		o := &all[i]
		if o.Reused {
			reused.Runs++
		}
		fmt.Fprintf(t, "%s\t%s\t%.1f\t%s\n", o.Name, statusText(o), o.Seconds, table.DrillEvidence(o))
		for _, line := range slices.Concat(o.Reasons, table.DrillNotes(o)) {
			fmt.Fprintf(t, "\t\t\t  %s\n", table.OneLine(line))
		}
	}
	return errors.Join(t.Flush(), Reused(w, reused))
}

// statusText returns the status, with the attempt number if it was not the first.
func statusText(o *drill.Result) string {
	if o.Attempts > 1 {
		return fmt.Sprintf("%s (attempt %d)", o.Status, o.Attempts)
	}
	return string(o.Status)
}

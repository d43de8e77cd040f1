package terminal

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/report/table"
	"spillway/internal/result"
)

// Comparisons writes the comparisons as text, without the next command.
func Comparisons(w io.Writer, a *compare.Answer) (err error) {
	for _, s := range a.Comparisons {
		err = errors.Join(err, Comparison(w, s))
	}
	return err
}

// Comparison writes the comparison as text.
func Comparison(w io.Writer, s compare.Summary) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\nConfidence: %s\n\n", result.Plain(format.Names(s.Headline)), result.Plain(s.Certainty))
	test := "rank-sum test"
	if s.Paired {
		test = "paired sign test"
	}
	fmt.Fprintf(&b, "A  %s, %s\nB  %s, %s\n", result.Plain(s.A.Name), result.RunsText(len(s.A.Dirs)), result.Plain(s.B.Name), result.RunsText(len(s.B.Dirs)))
	if len(s.Measures)+len(s.Rows) > 0 {
		fmt.Fprintf(&b, "\n%s\n", strings.Join(comparisonTable(s), "\n"))
		fmt.Fprintf(&b, "\n  Values are medians, and the change is shown with its %s. p is from the %s, Holm-adjusted. ~ means not significant.\n",
			result.Plain(s.Interval), test)
	}
	writeList(&b, "Settings that differ", s.Settings)
	writeList(&b, "Warnings", format.AllNames(s.Warnings))
	if len(s.Absent) > 0 {
		fmt.Fprintf(&b, "\nNo run has %s.\n", strings.Join(format.AllNames(s.Absent), ", "))
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// comparisonTable returns the lines of the measures and, after an empty one, those of the other
// metrics.
func comparisonTable(s compare.Summary) []string {
	all := slices.Concat(s.Measures, s.OtherRows())
	rows := [][]string{{"metric", "A", "B", "change", s.Interval, "noise", "p"}}
	for _, r := range all {
		rows = append(rows, comparisonCells(r))
	}
	lines := alignTable(rows)
	for i, r := range all { // a reason is too long for an aligned column
		lines[1+i] += "  " + result.Plain(cmp.Or(r.Reason, strings.Replace(r.Outcome, compare.OutcomeUndecided, "~", 1)))
	}
	if n := len(s.Measures); n > 0 && n < len(all) {
		lines = slices.Insert(lines, 1+n, "")
	}
	return lines
}

func comparisonCells(r compare.RowSummary) []string {
	cells := table.MetricCells(r)
	for i, value := range []*float64{r.A, r.B} {
		if value != nil {
			cells[1+i] = table.MetricValue(r.Metric, *value)
		}
	}
	return append(cells, table.OrDash(r.P, table.PValue))
}

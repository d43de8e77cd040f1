package gatedoc

import (
	"fmt"
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/analysis/series"
	"spillway/internal/analysis/stats"
	"spillway/internal/report/document"
	"spillway/internal/result"
)

// Compare returns the document that shows the first side, which is a set of runs, against each of the others.
func Compare(a *compare.Answer, folder document.Folder) *document.Document {
	d := &document.Document{Next: []series.Next{{Why: a.NextWhy, Command: a.Next}}}
	opening := d.Section("")
	if len(a.Comparisons) == 1 {
		c := &a.Comparisons[0]
		d.Verdict, d.Tone = verdictOf(c)
		d.Headline = c.Headline
		d.IsVerdictImplied = true
		addComparison(d, opening, c, folder)
		return d
	}

	d.Verdict = "COMPARED"
	d.Headline = fmt.Sprintf("%d comparisons with the first side", len(a.Comparisons))
	for i := range a.Comparisons {
		c := &a.Comparisons[i]
		_, tone := verdictOf(c)
		opening.Add(document.Note{Importance: document.Essential, Label: c.B.Name, Texts: []string{c.Headline}, Tone: tone})
		addComparison(d, d.Section(c.B.Name), c, folder)
	}
	return d
}

func addComparison(d *document.Document, section *document.Section, c *compare.Summary, folder document.Folder) {
	section.Note(document.Important, "Confidence", c.Certainty)
	section.Note(document.Important, "A", c.A.Name+", "+result.RunsText(len(c.A.Dirs)))
	section.Note(document.Important, "B", c.B.Name+", "+result.RunsText(len(c.B.Dirs)))
	section.Note(document.Important, "Settings, A vs B", c.Settings...)

	test := "rank-sum test"
	if c.Paired {
		test = "paired sign test"
	}

	s := sides{"A", "B", c.A, c.B, c.Paired, c.Interval}
	rows := slices.Concat(c.Measures, c.OtherRows())
	t := s.table(rows)
	t.Importance = document.Important
	t.Hint = "Values are medians. p is from the " + test + `, Holm-adjusted. "Undecided" means not significant.`
	section.Add(s.chart(rows), t)

	section.Note(document.Important, "Warnings", c.Warnings...)
	section.Note(document.Useful, "Not measured", list(textsOf(c.Absent, result.NameOf)))
	s.addRuns(d, result.Joined(": ", section.Title, "Runs"), rows, folder)
}

// changedRows returns the rows whose outcome is one of the changes, the measures first.
func changedRows(c *compare.Summary, changes ...compare.Change) []compare.RowSummary {
	return slices.DeleteFunc(slices.Concat(c.Measures, c.OtherRows()), func(r compare.RowSummary) bool {
		return !slices.Contains(changes, compare.Change(r.Outcome))
	})
}

func verdictOf(c *compare.Summary) (string, document.Tone) {
	isBetter := len(changedRows(c, compare.Better)) > 0
	isWorse := len(changedRows(c, compare.Worse)) > 0
	switch {
	case c.Broken:
		return "GUARANTEE BROKEN", document.Bad
	case isBetter && isWorse:
		return "MIXED", document.Warn
	case isWorse:
		return "B IS WORSE", document.Bad
	case isBetter:
		return "B IS BETTER", document.Good
	case len(changedRows(c, compare.More, compare.Less)) > 0:
		return "DIFFERENT", document.Neutral
	default:
		return "UNDECIDED", document.Warn
	}
}

// ComparisonSummary returns what is stored of a comparison, with its sentences. Run directories are made relative to dir,
// unless it is empty.
func ComparisonSummary(c *compare.Comparison, dir string) compare.Summary {
	s := c.Summary(dir)
	s.Certainty = comparisonCertainty(&s)
	s.Headline = comparisonHeadline(&s)
	if s.Doubts.OmitsTimes {
		s.Headline += "; latencies are not comparable"
	}
	return s
}

func comparisonHeadline(c *compare.Summary) string {
	listOf := func(changes ...compare.Change) string {
		return list(textsOf(changedRows(c, changes...), func(r compare.RowSummary) string {
			return result.NameOf(r.Metric) + " (" + format.Change(orInfinite(r.Change)) + ")"
		}))
	}
	better := listOf(compare.Better)
	worse := listOf(compare.Worse)
	other := listOf(compare.More, compare.Less)

	switch {
	case c.Broken:
		return fmt.Sprintf("Run %s of %s broke a guarantee; investigate that first", c.Doubts.BrokenRun, c.Doubts.BrokenSide)
	case c.Doubts.TooFewRuns != "":
		return "Undecided: too few runs to tell a change from noise; add more runs"
	case better != "" && worse != "":
		return "Trade-off: B is better in " + better + ", and worse in " + worse
	case worse != "":
		return "Keep A: B is worse in " + worse
	case better != "":
		return "Choose B: it is better in " + better
	case other != "":
		return "B is neither better nor worse, but differs in " + other
	case c.Doubts.TwoGroups != "":
		return "Inconsistent runs; find the cause before you choose: " + c.Doubts.TwoGroups
	default:
		return "No significant difference; more runs may reveal a small one"
	}
}

func comparisonCertainty(c *compare.Summary) string {
	runs := fmt.Sprintf("%d and %s", len(c.A.Dirs), result.RunsText(len(c.B.Dirs)))
	if c.Paired {
		runs = fmt.Sprintf("%d pairs", len(c.A.Dirs))
	}

	switch {
	case c.Broken:
		return "certain; a single violation is conclusive"
	case c.Doubts.TooFewRuns != "":
		return "none, because " + c.Doubts.TooFewRuns
	case c.Doubts.OtherMachine.OtherMachine():
		return fmt.Sprintf("%s, but the machines differ (%s); run both sides on the same machine", runs, c.Doubts.OtherMachine)
	default:
		return fmt.Sprintf("%s; the false-positive rate is below 1 in %.0f", runs, 1/stats.Alpha)
	}
}

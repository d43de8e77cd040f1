package compare

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/stats"
	"spillway/internal/result"
)

// Verdict names the result in a few words. It needs only what an answer stores.
func (s *Summary) Verdict() string {
	has := func(outcomes ...Change) bool {
		return slices.ContainsFunc(slices.Concat(s.Measures, s.Rows), func(r RowSummary) bool {
			return slices.Contains(outcomes, Change(r.Outcome))
		})
	}
	switch {
	case s.Broken:
		return "GUARANTEE BROKEN"
	case has(Better) && has(Worse):
		return "MIXED"
	case has(Worse):
		return "B IS WORSE"
	case has(Better):
		return "B IS BETTER"
	case has(More, Less):
		return "DIFFERENT"
	default:
		return "UNDECIDED"
	}
}

// headlineText summarises the result in one line.
func (c *Comparison) headlineText() string {
	if c.OmitsTimes() {
		return c.outcomeText() + "; latencies are not comparable"
	}
	return c.outcomeText()
}

// outcomeText describes the metrics that were compared.
func (c *Comparison) outcomeText() string {
	found := map[Change][]string{}
	for _, row := range c.testedRows() {
		found[row.Change()] = append(found[row.Change()], fmt.Sprintf("%s (%s)", row.Metric.Path, format.Change(row.Ratio.Mid-1)))
	}
	better := strings.Join(found[Better], ", ")
	worse := strings.Join(found[Worse], ", ")
	other := strings.Join(slices.Concat(found[More], found[Less]), ", ")
	switch groups := c.bimodalWarnings(); {
	case len(c.Broken) > 0:
		return fmt.Sprintf("Run %s of %s broke a guarantee; investigate that first", c.Broken[0].Run.Run.ID, c.Broken[0].Side)
	case c.TooFewRunsText() != "":
		return "Undecided: too few runs to tell a change from noise; add more runs"
	case better != "" && worse != "":
		return "Trade-off: B is better in " + better + ", and worse in " + worse
	case worse != "":
		return "Keep A: B is worse in " + worse
	case better != "":
		return "Choose B: it is better in " + better
	case other != "":
		return "B is neither better nor worse, but differs in " + other
	case len(groups) > 0:
		return "Inconsistent runs; find the cause before you choose: " + groups[0].Text
	default:
		return "No significant difference; more runs may reveal a small one"
	}
}

// certaintyText describes the confidence in the headline.
func (c *Comparison) certaintyText() string {
	switch tooFew := c.TooFewRunsText(); {
	case len(c.Broken) > 0:
		return "certain; a single violation is conclusive"
	case tooFew != "":
		return "none, because " + tooFew
	}
	runs := fmt.Sprintf("%d and %s", len(c.A.Runs), result.RunsText(len(c.B.Runs)))
	if c.Paired {
		runs = fmt.Sprintf("%d pairs", len(c.A.Runs))
	}
	for _, d := range c.Environments {
		if d.OtherMachine() {
			return fmt.Sprintf("%s, but the machines differ (%s); run both sides on the same machine", runs, d)
		}
	}
	return fmt.Sprintf("%s; the false-positive rate is below 1 in %.0f", runs, 1/stats.Alpha)
}

// IntervalLabel returns the label of the confidence intervals, such as "98 % interval".
func (c *Comparison) IntervalLabel() string {
	if level := c.ConfidenceLevel(); level > 0 {
		return format.Percent(level) + " interval"
	}
	return "interval"
}

// BoundsText formats the interval of a ratio as changes, such as "-1.0 % to +1.8 %".
func BoundsText(ratio stats.Interval) string {
	if ratio.Low == ratio.High || math.IsInf(ratio.Low, -1) {
		return "-"
	}
	return format.Change(ratio.Low-1) + " to " + format.Change(ratio.High-1)
}

func differenceTexts(differences []Difference) []string {
	out := make([]string, len(differences))
	for i, d := range differences {
		out[i] = d.String()
	}
	return out
}

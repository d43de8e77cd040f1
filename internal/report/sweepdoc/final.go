package sweepdoc

import (
	"fmt"
	"math"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/analysis/stats"
	"spillway/internal/analysis/sweep"
	"spillway/internal/result"
)

// confidenceText rates the best cell in the words of a plan, and says on how many runs it rests and what the final has shown.
func confidenceText(a answer) string {
	row := &a.Rows[a.best]
	level := "good"
	switch {
	case a.decision != sweep.Recommended:
		level = "poor"
	case row.NoisyRuns > 0 || !a.Choice.HasRunnerUp():
		level = "fair"
	}

	text := level + ": measured in " + result.RunsText(row.Runs)
	if row.NoisyRuns > 0 {
		text += ", " + format.Count(row.NoisyRuns) + " of them noisy"
	}

	switch c := a.Choice; {
	case c.HasRunnerUp() && !c.HasComparison():
		return text + "; the final had no valid pair of runs, so the order of the finalists may be chance"
	case a.decision != sweep.Recommended:
		return text + "; " + cellsText(a.best) + " leads, but that may be chance"
	case !c.HasRunnerUp():
		return text + "; no other setting passed"
	case c.Tie() != nil:
		return text + "; a tie with " + cellsText(c.OtherFinalist(a.best)) + ", and " + tieText(a.Report, c.Tie())
	default:
		return text + "; significantly better than " + cellsText(c.OtherFinalist(a.best))
	}
}

// tieText says why a tie went to the recommended setting.
func tieText(r *sweep.Report, tie *sweep.Tie) string {
	need := fmt.Sprintf("a capacity of %v times the rate", sweep.MinHeadroom)
	switch {
	case tie.LacksHeadroom && r.CapacityOf(tie.Winner).Headroom() < sweep.MinHeadroom:
		return "the larger setting wins, since neither has shown " + need
	case tie.LacksHeadroom:
		return "the larger setting wins, since the cheaper one has not shown " + need
	case tie.Because == "":
		return "neither is cheaper, so the one listed first wins"
	default:
		return "the cheaper one wins: " + tie.Because
	}
}

// finalText describes the paired comparison of the two finalists, or returns "" if it had no valid pair.
func finalText(r *sweep.Report) string {
	c := r.Choice
	if !c.HasRunnerUp() || !c.HasComparison() {
		return ""
	}

	if c.Final.Ratio == nil { // no pair was run
		return "none was needed, since all runs of " + cellsText(c.Best) + " and of " + cellsText(*c.RunnerUp) + " were alike"
	}

	ratio := c.Final.Ratio
	text := fmt.Sprintf("%s of runs: %s of %s was %s times that of %s",
		result.Plural(c.Final.Pairs, "pair"), r.Objectives[c.By].Title(), cellsText(*c.RunnerUp), ratioText(ratio.Mid), cellsText(c.Best))
	if level := stats.MedianLevel(c.Final.Pairs); level > 0 && ratio.Low != ratio.High {
		text += fmt.Sprintf(" (%s interval %s to %s)", format.Percent(level), ratioText(ratio.Low), ratioText(ratio.High))
	}
	if c.Final.Verdict == compare.Undecided {
		text += ", which is not significant"
	}
	return text
}

func ratioText(ratio float64) string {
	switch {
	case ratio >= sweep.MaxRegret:
		return "∞"
	case ratio >= 10 || ratio < 0.1:
		return result.NumberText(ratio)
	default:
		return fmt.Sprintf("%.2f", ratio)
	}
}

// capacityTexts give the capacity of each finalist, if the final needed them.
func capacityTexts(r *sweep.Report) (texts []string) {
	if r.Choice == nil {
		return nil
	}
	for _, c := range r.Choice.Capacities {
		texts = append(texts, result.Joined(" at ", r.SettingsText(c.Cell), r.ConditionsText(c.Cell))+": "+capacityText(c))
	}
	return texts
}

func capacityText(c sweep.Capacity) string {
	if c.NotChecked {
		return "not checked without --max-rate"
	}
	if c.PerSecond == nil {
		return result.NotMeasured
	}

	text := format.Rate(*c.PerSecond)
	if c.AtLeast {
		text = "at least " + text
	}
	if c.Rate != nil { // rounded down, so that 1.499 does not read as enough
		text += fmt.Sprintf(", %.2f times the rate", math.Floor(100*c.Headroom())/100)
	}
	return text
}

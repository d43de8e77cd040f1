package sweep

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Answer puts a finished report into words. Every format takes its verdict and its reasons from
// here, and only lays them out.
type Answer struct {
	report   *Report
	decision Decision
	cell     int // index of the recommended cell, or of the best one if the sweep is undecided
}

// Answer returns the answer for the report's present decision.
func (r *Report) Answer() Answer {
	decision, cell := r.Decision()
	return Answer{r, decision, cell}
}

// Headline summarises the result in one line.
func (a Answer) Headline() string { return a.Verdict() + "  " + a.Conclusion() }

// Verdict returns the first word of the headline.
func (a Answer) Verdict() string {
	word := map[Decision]string{ConditionsOnly: "MEASURED", Recommended: "RECOMMENDED", Undecided: "UNDECIDED"}[a.decision]
	return cmp.Or(word, "NONE")
}

// Conclusion returns the rest of the headline, in at most format.MaxHeadline runes: what to change and what that brings, or
// why no setting is recommended.
func (a Answer) Conclusion() string {
	r := a.report
	broken := ""
	if r.Broken() {
		broken = brokenSuffix
	}

	switch {
	case a.decision == ConditionsOnly:
		return "only conditions were varied, so there is no setting to recommend" + broken
	case a.decision == None:
		return a.whyNone() + broken
	case a.hasIdleKeysInHeadline():
		return a.neverActedText() + broken
	case r.NothingActed():
		return "no varied key acted" + broken
	case a.decision == Undecided && r.Choice.RunnerUp == nil:
		return a.bestHeadline("; no other setting was measured and passed" + broken)
	case a.decision == Undecided:
		return a.finalistsHeadline(a.undecidedSuffix() + broken)
	case r.Choice.tie() != nil:
		return a.bestHeadline("; a tie with " + r.contrastText(r.Choice.otherFinalist(a.cell), a.cell) + broken)
	default:
		return a.bestHeadline(broken)
	}
}

const brokenSuffix = "; a run BROKE A GUARANTEE"

func (a Answer) hasIdleKeysInHeadline() bool {
	return a.report.Choice != nil && a.report.NothingActed() && format.FitsHeadline(a.neverActedText()+brokenSuffix)
}

// whyNone says why no setting is eligible.
func (a Answer) whyNone() string {
	r := a.report
	everySettingGaveUp := !slices.Contains(r.grid().mostGivenUp(), 0)
	switch {
	case r.countRows(func(row Row) bool { return row.tooBusy }) == len(r.Rows):
		return "no run is valid; the machine was too busy"
	case r.Unmeasured() == len(r.Rows):
		return "no run is valid; see the notes"
	case a.commonFailure() != "":
		return commonFailureText(a.commonFailure())
	case everySettingGaveUp:
		return "every setting lost or parked valid messages; try other values, or vary another key"
	default:
		return "no setting passed under every tested condition; see the notes"
	}
}

// undecidedSuffix says why neither finalist is recommended, or returns "" if there was no final.
func (a Answer) undecidedSuffix() string {
	switch f := a.report.Choice.Final; {
	case f == nil:
		return ""
	case f.Pairs == 0 || a.report.Broken(): // it had no valid pair of runs, or brokenSuffix has the reason
		return ""
	case len(f.Missed) > 0:
		return "; one failed the profile's checks"
	case a.report.BothLackHeadroom():
		return "; both lack headroom, so add workers"
	default:
		return "; more --pairs may decide"
	}
}

// commonFailure returns the message of a check that failed in every cell and fits the headline, or "". It also returns ""
// after a broken guarantee, which is no requirement that the user could relax.
func (a Answer) commonFailure() string {
	r := a.report
	if r.Broken() {
		return ""
	}
	for _, failure := range r.Rows[0].Failures {
		hasFailure := func(row Row) bool { return slices.Contains(row.Failures, failure) }
		if r.countRows(hasFailure) == len(r.Rows) && format.FitsHeadline(commonFailureText(failure)) {
			return failure
		}
	}
	return ""
}

func commonFailureText(failure string) string {
	return "with every setting " + profile.WithShortNames(failure) + "; relax the requirement, or vary another key"
}

// Explanation returns the sentences below the headline of the full answer.
func (a Answer) Explanation() []string { return append(a.FinalLines(), a.Reasons()...) }

// Reasons returns sentences on the cells that gave up, and on the chosen setting.
func (a Answer) Reasons() (lines []string) {
	if text := a.IdleKeysText(); text != "" {
		lines = append(lines, text+".")
	}
	if text := a.AdjustedText(); text != "" {
		lines = append(lines, text+".") // it starts with a key, which has no capital
	}
	for _, text := range []string{a.NoiseText(), a.GivingUpText(), a.OutageText()} {
		if text != "" {
			lines = append(lines, result.Capitalised(text)+".")
		}
	}
	for _, why := range a.WhyParked() {
		lines = append(lines, "Parked in "+why+".")
	}
	lines = append(lines, a.comparisonLines()...)
	if a.report.RealTime != "" {
		lines = append(lines, a.report.RealTime)
	}
	return lines
}

// comparisonLines returns sentences on how the chosen setting compares with the best one in each
// objective, under the condition in which it is furthest behind.
func (a Answer) comparisonLines() []string {
	r := a.report
	if a.decision == None || a.decision == ConditionsOnly || r.NothingActed() {
		return nil
	}
	chosen := r.grid().optionOf(a.cell)
	name := r.settingsText(a.cell)
	everywhere := ""
	if len(chosen.rows) > 1 {
		everywhere = ", under every condition"
	}
	var matching, lines []string
	for k, o := range r.Scored() {
		if o.WithinTolerance(chosen.regrets[k]) {
			matching = append(matching, fmt.Sprintf("%s (within %s)", o.Title(), format.Percent(o.Tolerance)))
		}
	}
	for _, clause := range a.tradeOffs() {
		lines = append(lines, "With "+name+", "+clause+".")
	}
	if len(matching) > 0 {
		lines = slices.Insert(lines, 0, name+" matches the best setting in "+strings.Join(matching, ", ")+everywhere+".")
	}
	return lines
}

// FinalLines describes the result of the final, the paired comparison of the two finalists.
func (a Answer) FinalLines() []string {
	r := a.report
	if !r.Choice.HasRunnerUp() {
		return nil
	}
	first := r.Choice.Best
	second := *r.Choice.RunnerUp
	both := r.settingsText(first) + " and " + r.settingsText(second)
	final := r.Choice.Final
	if final == nil {
		return []string{"The final between " + both + " was not run, so their order may be chance."}
	}
	if final.Pairs == 0 {
		return append([]string{"The final between " + both + " had no valid pair of runs, so their order may be chance."}, format.AllNames(final.Warnings)...)
	}
	text := a.FinalText(r.settingsText(first), r.settingsText(second), r.conditionsText(first))
	return slices.Concat(a.tieLines(), []string{"Final, " + text + "."}, format.AllNames(final.Warnings))
}

// FinalText describes a final that has pairs, given names for the best setting and the runner-up.
// conditions may be "".
func (a Answer) FinalText(first, second, conditions string) string {
	final := a.report.Choice.Final
	pairs := fmt.Sprintf("%d pairs", final.Pairs)
	if final.Pairs == 1 {
		pairs = "1 pair"
	}
	text := fmt.Sprintf("%s of runs: %s of %s was %s times that of %s",
		pairs, a.report.Objectives[a.report.Choice.By].Title(), second, ratioText(final.Ratio.Mid), first)
	if conditions != "" {
		text += " at " + conditions
	}
	if bounds := final.boundsText(); bounds != "" {
		text += " (" + bounds + ")"
	}
	if final.Verdict == compare.Undecided {
		text += ". That is not significant"
	}
	return text
}

func (a Answer) tieLines() (lines []string) {
	switch tie := a.report.Choice.Final.Tie; {
	case tie == nil: // the capacities may have been measured all the same
	case tie.LacksHeadroom:
		lines = append(lines, "Tie: the final found no significant difference. "+result.Capitalised(a.TieText())+".")
	case tie.Because == "":
		lines = append(lines, "Tie: the final found no significant difference, and neither setting is cheaper. The one listed first is recommended.")
	default:
		lines = append(lines, "Tie: the final found no significant difference. The cheaper setting is recommended: "+tie.Because+".")
	}
	if text := a.CapacityText(); text != "" {
		lines = append(lines, "Capacity of "+text+".")
	}
	return lines
}

// Notes returns the notes of all cells.
func (a Answer) Notes() (out []string) {
	for i, row := range a.report.Rows {
		for _, note := range row.Notes {
			out = append(out, fmt.Sprintf("cell %d: %s", i+1, format.Names(note)))
		}
	}
	return out
}

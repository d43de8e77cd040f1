package sweep

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/result"
)

// Headline summarises the result in one line.
func (r *Report) Headline() string { return r.Verdict() + "  " + r.Conclusion() }

// Verdict returns the first word of the headline.
func (r *Report) Verdict() string {
	decision, _ := r.Decision()
	word := map[Decision]string{ConditionsOnly: "MEASURED", Recommended: "RECOMMENDED", Undecided: "UNDECIDED"}[decision]
	return cmp.Or(word, "NONE")
}

// Conclusion returns the rest of the headline: the profile's name, and the setting or why there is
// none.
func (r *Report) Conclusion() string { return r.Name + ": " + r.conclusionText(r.Decision()) }

func (r *Report) conclusionText(decision Decision, cell int) string {
	switch {
	case decision == ConditionsOnly:
		return "only conditions were varied, so there is no setting to recommend"
	case decision == None:
		return r.whyNone()
	case r.NothingActed():
		return r.NeverActedText()
	case decision == Undecided && r.Choice.RunnerUp == nil:
		return r.settingsText(cell) + " is the only setting that was measured and passed"
	case decision == Undecided:
		return r.undecidedText(r.settingsText(cell) + " or " + r.settingsText(*r.Choice.RunnerUp))
	case r.Choice.tie() != nil:
		return r.recommendationText(cell) + " (a tie with " + r.settingsText(r.Choice.otherFinalist(cell)) + ")"
	default:
		return r.recommendationText(cell)
	}
}

// recommendationText formats a cell's settings, and those that were adjusted to them.
func (r *Report) recommendationText(cell int) string {
	return result.Joined(" with ", r.settingsText(cell), strings.Join(r.adjustedSettings(cell), " "))
}

// whyNone says why no setting is eligible.
func (r *Report) whyNone() string {
	switch {
	case r.countRows(func(row Row) bool { return row.tooBusy }) == len(r.Rows):
		return "no run is valid; the machine was too busy"
	case r.Unmeasured() == len(r.Rows):
		return "no run is valid; see the notes"
	case r.commonFailure() != "":
		return "with every setting " + r.commonFailure() + "; relax the requirement, or vary another key"
	case !slices.Contains(r.mostGivenUp(), 0):
		return "every setting lost or parked valid messages; try other values, or vary another key"
	default:
		return "no setting passed under every tested condition; see the notes"
	}
}

// undecidedText appends the reason why neither finalist is recommended.
func (r *Report) undecidedText(both string) string {
	switch f := r.Choice.Final; {
	case f == nil:
		return both
	case f.Pairs == 0 && !f.Broken:
		return both
	case f.Broken || r.brokeUnderOverload():
		return both + ", of which one broke a guarantee"
	case len(f.Missed) > 0:
		return both + ", of which one failed the profile's checks"
	case r.BothLackHeadroom():
		return both + ", which both lack headroom; add workers"
	default:
		return both + "; more --pairs may decide"
	}
}

// commonFailure returns the message of a check that failed in every cell, or "".
func (r *Report) commonFailure() string {
	for _, note := range r.Rows[0].Notes {
		missed, failed := strings.CutPrefix(note, string(result.Fail)+": ")
		if failed && !r.Broken() && !slices.ContainsFunc(r.Rows, func(row Row) bool { return !slices.Contains(row.Notes, note) }) {
			return missed
		}
	}
	return ""
}

// Reasons returns sentences on the cells that gave up, and on the chosen setting.
func (r *Report) Reasons() (lines []string) {
	if text := r.IdleKeysText(); text != "" {
		lines = append(lines, text+".")
	}
	if text := r.AdjustedText(); text != "" {
		lines = append(lines, text+".") // it starts with a key, which has no capital
	}
	for _, text := range []string{r.NoiseText(), r.GivingUpText()} {
		if text != "" {
			lines = append(lines, result.Capitalised(text)+".")
		}
	}
	for _, why := range r.WhyParked() {
		lines = append(lines, "Parked in "+why+".")
	}
	lines = append(lines, r.comparisonLines()...)
	if r.RealTime != "" {
		lines = append(lines, r.RealTime)
	}
	return lines
}

// comparisonLines returns sentences on how the chosen setting compares with the best one in each
// objective, under the condition in which it is furthest behind.
func (r *Report) comparisonLines() []string {
	decision, cell := r.Decision()
	if decision == None || decision == ConditionsOnly || r.NothingActed() {
		return nil
	}
	chosen := r.optionOf(cell)
	name := r.settingsText(cell)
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
	for _, clause := range r.tradeOffs(cell) {
		lines = append(lines, "With "+name+", "+clause+".")
	}
	if len(matching) > 0 {
		lines = slices.Insert(lines, 0, name+" matches the best setting in "+strings.Join(matching, ", ")+everywhere+".")
	}
	if r.lacksGivenUp && slices.ContainsFunc(chosen.rows, func(i int) bool { return r.Rows[i].Retries.parkedAny() }) {
		lines = append(lines, name+" parked messages, and the release that ran this sweep did not check whether they were valid.")
	}
	return lines
}

// FinalLines describes the result of the final, the paired comparison of the two finalists.
func (r *Report) FinalLines() []string {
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
	text := r.FinalText(r.settingsText(first), r.settingsText(second), r.conditionsText(first))
	return slices.Concat(r.tieLines(), []string{"Final, " + text + "."}, format.AllNames(final.Warnings))
}

// FinalText describes a final that has pairs, given names for the best setting and the runner-up.
// conditions may be "".
func (r *Report) FinalText(first, second, conditions string) string {
	final := r.Choice.Final
	pairs := fmt.Sprintf("%d pairs", final.Pairs)
	if final.Pairs == 1 {
		pairs = "1 pair"
	}
	text := fmt.Sprintf("%s of runs: %s of %s was %s compared with %s",
		pairs, r.Objectives[r.Choice.By].Title(), second, format.Change(final.Ratio.Mid-1), first)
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

func (r *Report) tieLines() (lines []string) {
	switch tie := r.Choice.Final.Tie; {
	case tie == nil:
	case tie.LacksHeadroom:
		lines = append(lines, "Tie: the final found no significant difference. "+result.Capitalised(r.TieText())+".")
	case tie.Because == "":
		lines = append(lines, "Tie: the final found no significant difference, and neither setting is cheaper. The one listed first is recommended.")
	default:
		lines = append(lines, "Tie: the final found no significant difference. The cheaper setting is recommended: "+tie.Because+".")
	}
	if text := r.CapacityText(); text != "" {
		lines = append(lines, "Capacity of "+text+".")
	}
	return lines
}

// Notes returns the notes of all cells.
func (r *Report) Notes() (out []string) {
	for i, row := range r.Rows {
		for _, note := range row.Notes {
			out = append(out, fmt.Sprintf("cell %d: %s", i+1, format.Names(note)))
		}
	}
	return out
}

package sweep

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/analysis/acted"
	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/result"
)

// This file has the remarks of an Answer, which qualify its headline.

// IdleKeysText names the keys that never acted, unless the headline does. It may return "".
func (a Answer) IdleKeysText() string {
	if a.hasIdleKeysInHeadline() {
		return ""
	}
	return a.neverActedText()
}

// neverActedText names the keys that never acted, and why. It returns "" if there are none.
func (a Answer) neverActedText() string {
	if len(a.report.NeverActed) == 0 {
		return ""
	}
	var reasons, clauses []string
	keys := map[string][]string{}
	for _, idle := range a.report.NeverActed {
		if keys[idle.Reason] == nil {
			reasons = append(reasons, idle.Reason)
		}
		keys[idle.Reason] = append(keys[idle.Reason], idle.Key)
	}
	for _, reason := range reasons {
		clauses = append(clauses, strings.Join(keys[reason], " and ")+" never acted, since "+reason)
	}
	pronoun := "it"
	if len(a.report.NeverActed) > 1 {
		pronoun = "them"
	}
	return strings.Join(clauses, "; ") + "; no value is recommended for " + pronoun
}

// AdjustedText names the adjusted keys, or returns "" if there are none.
func (a Answer) AdjustedText() string {
	var keys []string
	for _, adjusted := range a.report.Adjusted {
		keys = append(keys, adjusted.Key)
	}
	if len(keys) == 0 {
		return ""
	}
	return strings.Join(keys, " and ") + " changed to fit a varied key, so the figures show the effect of these settings together"
}

// GivingUpText names the cells that gave up, or returns "" if there are none.
func (a Answer) GivingUpText() string {
	var cells []int
	var most int64
	for i := range a.report.Rows {
		if row := &a.report.Rows[i]; row.gaveUp() {
			cells = append(cells, i)
			most = max(most, *row.GivenUp)
		}
	}
	if len(cells) == 0 {
		return ""
	}
	text := fmt.Sprintf("%s lost or parked valid messages, up to %s in a run", cellsText(cells), format.Count(most))
	if slices.ContainsFunc(a.report.Axes, isSetting) {
		text += "; such a setting ranks last, however fast it is"
	}
	return text
}

// WhyParked returns the cause and the fix for each cell that parked valid messages, the worst cell
// first.
func (a Answer) WhyParked() (texts []string) {
	for _, i := range slices.Backward(a.report.Ranked()) {
		if why := a.report.Rows[i].WhyParked; why != "" && !a.report.Rows[i].Outvoted {
			texts = append(texts, fmt.Sprintf("cell %d: %s", i+1, why))
		}
	}
	return texts
}

// ConfidenceText rates the Best cell in the words of a plan, and says on how many runs it rests and what the final has shown.
func (a Answer) ConfidenceText() string {
	r := a.report
	row := &r.Rows[a.cell]
	level := "good"
	switch {
	case a.decision != Recommended:
		level = "poor"
	case row.NoisyRuns > 0 || !r.Choice.HasRunnerUp():
		level = "fair"
	}

	text := level + ": measured in " + result.RunsText(row.Runs)
	if row.NoisyRuns > 0 {
		text += ", " + format.Count(row.NoisyRuns) + " of them on a busy machine"
	}

	switch c := r.Choice; {
	case a.decision != Recommended:
		return text + "; the runs do not show that it is the best"
	case !c.HasRunnerUp():
		return text + "; no other setting passed"
	case c.tie() != nil:
		return text + "; " + r.contrastText(c.otherFinalist(a.cell), a.cell) + " did as well, and " + a.TieText()
	default:
		return text + "; it was significantly better than " + r.contrastText(c.otherFinalist(a.cell), a.cell) + " in " + result.Plural(c.Final.Pairs, "pair")
	}
}

// TieText says why a tie went to the recommended setting, or returns "" if there is no tie.
func (a Answer) TieText() string {
	tie := a.report.Choice.tie()
	if tie == nil {
		return ""
	}
	need := fmt.Sprintf("a capacity of %v times the rate", minHeadroom)
	switch {
	case tie.LacksHeadroom && a.report.capacityOf(tie.Winner).headroom() < minHeadroom:
		return "the larger setting wins, since neither has shown " + need
	case tie.LacksHeadroom:
		return "the larger setting wins, since the cheaper one has not shown " + need
	case tie.Because == "":
		return "neither is cheaper, so the one listed first wins"
	default:
		return "the cheaper one wins: " + tie.Because
	}
}

// CapacityText gives the capacity of each finalist, or returns "" if the final did not need them.
func (a Answer) CapacityText() string {
	r := a.report
	if r.Choice == nil {
		return ""
	}
	var clauses []string
	for _, c := range r.Choice.Capacities {
		clauses = append(clauses, result.Joined(" at ", r.settingsText(c.Cell), r.conditionsText(c.Cell))+": "+c.text())
	}
	return strings.Join(clauses, "; ")
}

func (c Capacity) text() string {
	if c.NotChecked {
		return "not checked without --max-rate"
	}
	if c.PerSecond == nil {
		return "not measured"
	}
	text := format.Rate(*c.PerSecond)
	if c.AtLeast {
		text = "at least " + text
	}
	if c.Rate != nil { // rounded down, so that 1.499 does not read as enough
		text += fmt.Sprintf(", %.2f times the rate", math.Floor(100*c.headroom())/100)
	}
	return text
}

// TradeOffs says in which objectives the recommended setting is behind another cell, and how far.
func (a Answer) TradeOffs() []string {
	if a.decision == Recommended {
		return a.tradeOffs()
	}
	return nil
}

// tradeOffs returns a clause for each objective in which the chosen setting is behind the best
// cell, under the condition in which it is furthest behind.
func (a Answer) tradeOffs() (clauses []string) {
	r := a.report
	chosen := r.grid().optionOf(a.cell)
	for k, o := range r.Scored() {
		if o.WithinTolerance(chosen.regrets[k]) {
			continue
		}
		// The setting's regret is that of its worst cell, so this finds that cell.
		worst := chosen.rows[slices.IndexFunc(chosen.rows, func(i int) bool { return r.Rows[i].Regrets[k] == chosen.regrets[k] })]
		best := r.grid().bestUnderSameConditions(worst, k)
		clause := fmt.Sprintf("%s is %s in cell %d", o.Title(), differenceText(*r.Rows[worst].Medians[k], *r.Rows[best].Medians[k]), best+1)
		if conditions := r.conditionsText(worst); conditions != "" {
			clause += ", at " + conditions
		}
		clauses = append(clauses, clause)
	}
	return clauses
}

// differenceText compares x with a reference, such as "50 % lower than" for half of it.
func differenceText(x, reference float64) string {
	switch ratio := x / reference; {
	case reference == 0:
		return "above the 0"
	case ratio < 1:
		return format.Percent(1-ratio) + " lower than"
	case ratio < 2:
		return format.Percent(ratio-1) + " higher than"
	default:
		return result.NumberText(ratio) + " times as high as"
	}
}

// NeedsQuietMachine reports whether runs without noise might lead to a recommendation.
func (a Answer) NeedsQuietMachine() bool {
	isOpen := a.decision == Undecided || a.report.TooBusy()
	return isOpen && !a.report.NothingActed()
}

// Unchecked returns what the verdict does not cover: the checks that a run could not make, the
// varied keys of which the runs cannot show whether they acted, and the runs that were left out.
func (a Answer) Unchecked() []string {
	r := a.report
	clauses := compare.Unchecked(r.Results...)
	for _, axis := range r.Axes {
		if reason := acted.Unseen(axis.Key, r.Results).Reason; reason != "" {
			clauses = append(clauses, "whether "+axis.Key+" acted: "+reason)
		}
	}
	if r.LeftOut > 0 {
		clauses = append(clauses, result.RunsText(r.LeftOut)+" beyond --budget")
	}
	return clauses
}

// MainNotes returns the warnings of the final, why cells are not eligible, and how many runs ended
// early. A reason is given once, with the first cell that has it.
func (a Answer) MainNotes() (out []string) {
	r := a.report
	if c := r.Choice; c != nil && c.Final != nil {
		out = slices.Clone(c.Final.mainWarnings)
	}
	seen := map[string]bool{string(result.Fail) + ": " + a.commonFailure(): true} // it is in the headline
	order := r.Ranked()
	// Cells that broke a guarantee come first, since a short table may not show their rows. seen skips their repeats.
	broken := slices.DeleteFunc(slices.Clone(order), func(i int) bool { return !r.Rows[i].Broken })
	for _, i := range slices.Concat(broken, order) {
		row := &r.Rows[i]
		onlyGaveUp := row.gaveUp() && !row.failed
		hasOwnRemark := row.tooBusy || onlyGaveUp
		if row.Eligible || hasOwnRemark || len(row.Notes) == 0 {
			continue
		}
		if reason := row.Notes[0]; !seen[reason] {
			seen[reason] = true
			out = append(out, fmt.Sprintf("cell %d: %s", i+1, reason))
		}
	}
	if text := a.NoiseText(); text != "" {
		out = append(out, text)
	}
	return append(format.AllNames(out), compare.ShortenedNotes(r.Results)...)
}

// NoiseText names the cells that missed the final without a single quiet run, or returns "".
func (a Answer) NoiseText() string {
	r := a.report
	var cells []int
	for cell := range r.Rows {
		row := &r.Rows[cell]
		allNoisy := row.Runs > 0 && row.NoisyRuns == row.Runs
		if !allNoisy || row.Broken { // noise excuses no broken guarantee
			continue
		}
		if !r.hasChosenSetting(cell) && r.Objectives.couldImprove(row) {
			cells = append(cells, cell)
		}
	}
	if len(cells) == 0 {
		return ""
	}
	return fmt.Sprintf("%s had only noisy runs, and may do better on a quiet machine", cellsText(cells))
}

// StandingTexts groups the cells by what became of them, such as "finalist: cells 2, 3", the best first.
func (a Answer) StandingTexts() (texts []string) {
	var standings []string
	cells := map[string][]int{}
	for _, cell := range a.report.Ranked() {
		standing := a.report.Standing(cell)
		if standing != "" && cells[standing] == nil {
			standings = append(standings, standing)
		}
		cells[standing] = append(cells[standing], cell)
	}
	for _, standing := range standings {
		texts = append(texts, standing+": "+cellsText(cells[standing]))
	}
	return texts
}

// maxCellsNamed limits the cells that a sentence names. The table has all of them.
const maxCellsNamed = 4

// cellsText names cells by their numbers, or counts them if they are many.
func cellsText(cells []int) string {
	if len(cells) > maxCellsNamed {
		return fmt.Sprintf("%d cells", len(cells))
	}
	numbers := make([]string, len(cells))
	for i, cell := range cells {
		numbers[i] = strconv.Itoa(cell + 1)
	}
	if len(cells) == 1 {
		return "cell " + numbers[0]
	}
	return "cells " + strings.Join(numbers, ", ")
}

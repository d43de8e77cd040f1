package sweepdoc

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/sweep"
	"spillway/internal/report/document"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

// addRemarks adds what qualifies the headline, the most important first.
func addRemarks(s *document.Section, a answer) {
	r := a.Report
	if !hasIdleKeysInHeadline(r) {
		s.Note(document.Important, "No effect", neverActedText(r))
	}
	s.Note(document.Important, "Outage", outageText(a))
	s.Note(document.Important, "Gave up", givingUpText(r))
	s.Note(document.Important, "Time scale", r.RealTime)
	s.Note(document.Important, "Trade-off", tradeOffTexts(a)...)
	s.Note(document.Important, "Not checked", uncheckedTexts(r)...)
	words.NoteMachine(s, r.Machine, (a.decision == sweep.Undecided || r.TooBusy()) && !r.CannotRank())
	s.Note(document.Important, "Capacity", capacityTexts(r)...)
	s.Note(document.Important, "Notes", mainNotes(r)...)

	s.Note(document.Useful, "Adjusted", adjustedText(r))
	s.Note(document.Useful, "Parked", whyParked(r)...)
	s.Note(document.Useful, "Final", finalText(r))
	if len(r.Loads) > 1 { // otherwise the question has it
		s.Note(document.Detail, "Loads", r.Loads...)
	}
	if !slices.Equal(r.Faults, []string{"none"}) {
		s.Note(document.Detail, "Fault", r.Faults...)
	}
}

// outageText gives the outage that the recommended retries outlast, or those of each finalist, beside the current ones.
func outageText(a answer) string {
	var cells []int
	if a.decision == sweep.Recommended {
		cells = []int{a.best}
	} else if a.decision == sweep.Undecided {
		cells = a.Choice.Finalists()
	}

	text := func(o *sweep.SurvivedOutage) string { return format.SurvivedOutage(o.Seconds, o.Breaker) }
	var parts []string
	for _, cell := range cells {
		if a.ChangesOutage(cell) {
			parts = append(parts, text(a.Rows[cell].Outage)+" in "+cellsText(cell))
		}
	}
	if len(parts) == 0 {
		return ""
	}

	if a.CurrentOutage != nil {
		parts = append(parts, "and "+text(a.CurrentOutage)+" with the profile's own settings")
	}
	return "the retries outlast an outage of " + strings.Join(parts, ", ")
}

func adjustedText(r *sweep.Report) string {
	var keys []string
	for _, adjusted := range r.Adjusted {
		keys = append(keys, keyName(r, adjusted.Key))
	}
	if len(keys) == 0 {
		return ""
	}
	return strings.Join(keys, " and ") + " changed to fit a varied key, so the figures show the effect of these settings together"
}

func givingUpText(r *sweep.Report) string {
	var cells []int
	var most int64
	for cell, row := range r.Rows {
		if row.GaveUp() {
			cells = append(cells, cell)
			most = max(most, *row.GivenUp)
		}
	}
	if len(cells) == 0 {
		return ""
	}

	text := fmt.Sprintf("%s lost or parked valid messages, up to %s in a run", cellsText(cells...), format.Count(most))
	if decision, _ := r.Decision(); decision != sweep.ConditionsOnly {
		text += "; such a setting ranks last, however fast it is"
	}
	return text
}

// whyParked returns the cause and the fix for each cell that parked valid messages, the worst cell first.
func whyParked(r *sweep.Report) (texts []string) {
	for _, cell := range slices.Backward(r.Ranked()) {
		if row := &r.Rows[cell]; row.WhyParked != "" && !row.Outvoted {
			texts = append(texts, cellsText(cell)+": "+row.WhyParked)
		}
	}
	return texts
}

// tradeOffTexts say in which objectives the recommended setting is behind another cell, and how far.
func tradeOffTexts(a answer) (texts []string) {
	if a.decision != sweep.Recommended {
		return nil
	}

	for _, t := range a.TradeOffs(a.best) {
		o := a.Objectives[t.Objective]
		difference := differenceText(*a.Rows[t.Cell].Medians[t.Objective], *a.Rows[t.Best].Medians[t.Objective])
		if all := a.Rows[t.Cell].LatencyOfAll; all != nil && o.Path == sweep.SojournPath {
			difference = all.Text() + ", and lower"
		}
		texts = append(texts, result.Joined(", at ", o.Title()+" is "+difference+" in "+cellsText(t.Best), a.ConditionsText(t.Cell)))
	}
	return texts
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

// uncheckedTexts say what the verdict does not cover.
func uncheckedTexts(r *sweep.Report) []string {
	texts := slices.Clone(r.Unchecked)
	for _, idle := range r.MayBeIdle {
		texts = append(texts, "whether "+keyName(r, idle.Key)+" acted: "+idle.Reason)
	}
	if r.LeftOut > 0 {
		texts = append(texts, result.RunsText(r.LeftOut)+" beyond --budget")
	}
	return texts
}

// mainNotes returns why cells are not eligible, the warnings of the final, and how many runs ended early. A reason is given
// once, with the first cell that has it.
func mainNotes(r *sweep.Report) (notes []string) {
	order := r.Ranked()
	// Cells that broke a guarantee come first, since a short table may not show their rows.
	broken := slices.DeleteFunc(slices.Clone(order), func(cell int) bool { return !r.Rows[cell].Broken })
	isSeen := map[sweep.Note]bool{}
	for _, cell := range slices.Concat(broken, order) {
		row := &r.Rows[cell]
		hasOwnRemark := row.TooBusy || (row.GaveUp() && !row.Failed)
		if row.Eligible || hasOwnRemark || len(row.Problems) == 0 || isSeen[row.Problems[0]] {
			continue
		}
		isSeen[row.Problems[0]] = true
		notes = append(notes, cellsText(cell)+": "+noteText(row.Problems[0], r.Repeat))
	}

	if r.Choice != nil && r.Choice.Final != nil {
		notes = append(notes, r.Choice.Final.MainWarnings...)
	}
	if cells := r.HurtByNoise(); len(cells) > 0 {
		notes = append(notes, cellsText(cells...)+" had only noisy runs, and may do better on a quiet machine")
	}
	return append(notes, r.EarlyNotes...)
}

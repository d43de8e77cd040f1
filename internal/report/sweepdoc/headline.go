package sweepdoc

import (
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/sweep"
	"spillway/internal/profile"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

// Limits of a headline.
const (
	maxChanges = 2
	maxPhrase  = 32 // a longer part is counted, or replaced by the number of its cell
)

const brokenSuffix = "; a run BROKE A GUARANTEE"

// headline says what to change and what that brings, or why no setting is recommended.
func headline(a answer, columns []column) string {
	broken := ""
	if a.Broken() {
		broken = brokenSuffix
	}

	switch {
	case a.decision == sweep.ConditionsOnly:
		return "only conditions were varied, so there is no setting to recommend" + broken
	case a.decision == sweep.None:
		return whyNone(a.Report) + broken
	case hasIdleKeysInHeadline(a.Report):
		return neverActedText(a.Report) + broken
	case a.NothingActed():
		return "no varied key acted" + broken
	case len(a.UnscaledTimers) > 0:
		return "shortened runs cannot rank the values of " + keyName(a.Report, a.UnscaledTimers[0]) + ", which topology.time_scale does not shorten" + broken
	case a.decision == sweep.Recommended:
		return recommendation(a, columns, broken)
	case a.Choice.RunnerUp == nil:
		return result.Capitalised(cellsText(a.best)) + " passed, but the other settings were not all measured" + broken
	default:
		first := a.Choice.Best
		second := *a.Choice.RunnerUp
		return "The runs do not show which is better, " + contrastText(a.Report, first, second) + " or " + contrastText(a.Report, second, first) +
			undecidedSuffix(a.Report) + broken
	}
}

// recommendation reads "Use prefetch 64, for 500 msg/s at a p99 latency of 21.0 ms".
func recommendation(a answer, columns []column, suffix string) string {
	changes := format.ChangesInWords(a.Changes(a.best))
	if a.Choice.Tie() != nil {
		suffix = "; " + contrastText(a.Report, a.Choice.OtherFinalist(a.best), a.best) + " does as well" + suffix
	}

	advice := func(n int) string {
		if len(changes) == 0 {
			return "Keep the current settings"
		}
		return "Use " + words.Changes(changes, n)
	}

	main, further := outcomeClauses(a, columns)
	conditions := conditionsClause(a)
	return words.FirstThatFits(
		advice(maxChanges)+main+further+conditions+suffix,
		advice(maxChanges)+main+conditions+suffix,
		advice(1)+main+conditions+suffix,
		advice(1)+suffix,
		"Use the settings of "+cellsText(a.best)+suffix,
	)
}

// outcomeClauses give the throughput and the latency of the best cell, and then a further time that has a limit, or the recovery.
func outcomeClauses(a answer, columns []column) (main, further string) {
	var rate, latency string
	for _, c := range columns {
		best := c.cells[a.best]
		switch {
		case best.value == nil || !c.decides:
		case c.isThroughput:
			rate = format.Rate(*best.value)
		case c.path == sweep.SojournPath && a.Rows[a.best].LatencyOfAll == nil:
			latency = "a p99 latency of " + best.Text
		case further == "" && profile.IsTime(c.path) && (c.limit.Op != "" || c.path == recoveryPath):
			further = "; " + words.Figure(c.path) + " is " + result.DurationText(*best.value)
		}
	}

	if text := result.Joined(" at ", rate, latency); text != "" {
		main = ", for " + text
	}
	if a.Rows[a.best].LatencyOfAll != nil { // a time of the handled messages would flatter it
		further = ", but some messages stay unhandled"
	}
	return main, further
}

// conditionsClause says under which of several conditions the figures of a headline were measured, and if its times are not those of
// production.
func conditionsClause(a answer) (text string) {
	switch conditions := a.ConditionsText(a.best); {
	case len(conditions) > maxPhrase:
		text = " in " + cellsText(a.best)
	case conditions != "":
		text = " (at " + conditions + ")"
	}

	if a.Shortened() {
		text += " in shortened runs"
	}
	return text
}

// contrastText names the one setting in which a cell differs from another, or else the cell.
func contrastText(r *sweep.Report, cell, other int) string {
	settings := r.Varied(cell)
	for i := range settings {
		settings[i].From = ""
		for _, s := range r.Varied(other) {
			if s.Key == settings[i].Key {
				settings[i].From = s.To
			}
		}
	}

	texts := format.ChangesInWords(settings)
	reverse := slices.Clone(settings)
	for i, s := range settings {
		reverse[i] = format.SettingChange{Key: s.Key, From: s.To, To: s.From}
	}
	if len(texts) != 1 || len(texts[0]) > maxPhrase || slices.Equal(texts, format.ChangesInWords(reverse)) { // words may leave the value out
		return cellsText(cell)
	}
	return texts[0]
}

// undecidedSuffix says why neither finalist is recommended, or returns "" if there was no final.
func undecidedSuffix(r *sweep.Report) string {
	switch {
	case !r.Choice.HasComparison() || r.Broken(): // brokenSuffix has the reason
		return ""
	case len(r.Choice.Final.Missed) > 0:
		return "; one failed the profile's checks"
	case r.BothLackHeadroom():
		return "; both lack headroom, so add workers"
	default:
		return "; more --pairs may decide"
	}
}

// whyNone says why no setting is eligible.
func whyNone(r *sweep.Report) string {
	switch {
	case !slices.ContainsFunc(r.Rows, func(row sweep.Row) bool { return !row.TooBusy }):
		return "no run is valid; the machine was too busy"
	case r.Unmeasured() == len(r.Rows):
		return "no run is valid; see the notes"
	case commonFailureText(r) != "":
		return commonFailureText(r)
	case r.EverySettingGaveUp():
		return "every setting lost or parked valid messages; try other values, or vary another key"
	default:
		return "no setting passed under every tested condition; see the notes"
	}
}

// commonFailureText names a check that failed in every cell, if that fits the headline. It returns "" after a broken
// guarantee, which is no requirement that the user could relax.
func commonFailureText(r *sweep.Report) string {
	const advice = "; relax the requirement, or vary another key"
	if r.Broken() {
		return ""
	}

	var texts []string
	for _, m := range r.Limited {
		if m.Outcomes != nil && !slices.ContainsFunc(m.Outcomes, func(o sweep.LimitOutcome) bool { return !o.Worst.IsMissed() }) {
			texts = append(texts, "with every setting, "+words.Figure(m.Path)+" misses its limit of "+format.Limit(parsedLimit(m.Threshold))+advice)
		}
	}
	for _, failure := range r.Rows[0].Failures {
		if !slices.ContainsFunc(r.Rows, func(row sweep.Row) bool { return !slices.Contains(row.Failures, failure) }) {
			texts = append(texts, "with every setting "+failure+advice)
		}
	}
	return words.FirstThatFits(append(texts, "")...)
}

func hasIdleKeysInHeadline(r *sweep.Report) bool {
	return r.Choice != nil && r.NothingActed() && words.FirstThatFits(neverActedText(r)+brokenSuffix, "") != ""
}

// neverActedText names the keys that never acted, and why. It returns "" if there are none.
func neverActedText(r *sweep.Report) string {
	if len(r.NeverActed) == 0 {
		return ""
	}

	var reasons, clauses []string
	keys := map[string][]string{}
	for _, idle := range r.NeverActed {
		if keys[idle.Reason] == nil {
			reasons = append(reasons, idle.Reason)
		}
		keys[idle.Reason] = append(keys[idle.Reason], keyName(r, idle.Key))
	}
	for _, reason := range reasons {
		clauses = append(clauses, strings.Join(keys[reason], " and ")+" never acted, since "+reason)
	}

	pronoun := "it"
	if len(r.NeverActed) > 1 {
		pronoun = "them"
	}
	return strings.Join(clauses, "; ") + "; no value is recommended for " + pronoun
}

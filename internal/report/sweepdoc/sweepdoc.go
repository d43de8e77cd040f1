// Package sweepdoc builds the document of a sweep, from its stored answer.
package sweepdoc

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/sweep"
	"spillway/internal/profile"
	"spillway/internal/report/document"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

// answer is a report with its decision.
type answer struct {
	*sweep.Report

	decision sweep.Decision
	best     int // the cell that is recommended, or that leads an undecided sweep; see hasBest
}

// Build returns the document of a sweep.
func Build(r *sweep.Report, folder document.Folder) *document.Document {
	a := answer{Report: r}
	a.decision, a.best = r.Decision()
	columns := metricColumns(r)
	d := &document.Document{Headline: headline(a, columns), Question: question(r), Next: r.Next}
	d.Verdict, d.Tone = verdict(a)

	opening := d.Section("")
	if a.hasBest() {
		addComparison(opening, a, columns)
		addSettings(opening, a)
		opening.Note(document.Important, "Confidence", confidenceText(a))
	}

	d.Section("The cells, the best first").Add(cellsTable(a, columns))
	addRemarks(d.Section("What qualifies the answer"), a)
	addChanges(d, a)
	addCurves(d.Section("Each figure by setting (hollow dots are ruled out)"), r, columns)
	d.Section("Costs and runs").Add(runsTable(r, columns, folder), document.Note{Texts: cellNotes(r)})
	return d
}

func (a answer) hasBest() bool {
	return (a.decision == sweep.Recommended || a.decision == sweep.Undecided) && !a.CannotRank()
}

func verdict(a answer) (string, document.Tone) {
	switch a.decision {
	case sweep.Recommended:
		return "RECOMMENDED", document.Good
	case sweep.Undecided:
		return "UNDECIDED", document.Warn
	case sweep.ConditionsOnly:
		return "MEASURED", document.Neutral
	default:
		return "NONE", document.Bad
	}
}

// question says what was varied, and under which load.
func question(r *sweep.Report) string {
	var keys []string
	for _, axis := range r.Axes {
		keys = append(keys, keyName(r, axis.Key))
	}

	varied := format.List(keys)
	if len(varied) > 2*maxPhrase {
		varied = result.Plural(len(keys), "key")
	}

	text := r.Name + ": " + result.Plural(len(r.Rows), "cell") + " of " + varied
	if len(r.Loads) == 1 {
		text += "; " + r.Loads[0]
	}

	var arrivals []string
	for _, process := range r.Arrivals {
		arrivals = append(arrivals, format.Arrivals(process))
	}
	return result.Joined(", ", text, strings.Join(arrivals, " or "))
}

// keyName returns a key with the name of its class or queue.
func keyName(r *sweep.Report, key string) string {
	if i := slices.IndexFunc(r.Current, func(c sweep.Current) bool { return c.Key == key }); i >= 0 {
		return r.Current[i].Name
	}
	return key
}

// addComparison gives the objectives of the best setting beside those of the current one. Without such a cell, the table
// of the cells has all that a screen needs.
func addComparison(s *document.Section, a answer, columns []column) {
	best := comparedCell(a)
	current, hasCurrent := a.CurrentCell(best)

	var figures document.Figures
	for _, c := range append(slices.Clone(columns), givenUpColumn(a.Report)) {
		if !c.decides {
			continue
		}

		proposed := c.cells[best]
		f := document.Figure{Name: c.title, Value: proposed.Text, Limit: words.Limit(c.limit), Status: proposed.status, Tone: proposed.statusTone}
		f.Detail = a.ConditionsText(best)
		if now := c.cells[current]; hasCurrent && current != best {
			f.Current = now.Text
			f.CurrentTone = now.statusTone
			figures.Importance = max(figures.Importance, document.Important)
			if now.isUnmet() {
				f.Current += ", " + now.status
			}
			if now.isUnmet() || proposed.isUnmet() {
				figures.Importance = document.Essential
			}
		}
		figures.Items = append(figures.Items, f)
	}

	s.Add(figures)
	switch {
	case !hasCurrent && len(a.Current) > 0:
		s.Note(document.Useful, "Current", "no cell has the current settings, so they were not measured")
	case hasCurrent && a.decision == sweep.Undecided && passesEverywhere(a, current):
		s.Note(document.Essential, "Current", "the current settings ("+cellsText(current)+") meet the limits")
	}
}

// passesEverywhere reports whether the settings of a cell have passed under every condition.
func passesEverywhere(a answer, cell int) bool {
	for other, row := range a.Rows {
		if a.SettingsText(other) == a.SettingsText(cell) && (!row.Eligible || row.Broken || row.GaveUp()) {
			return false
		}
	}
	return true
}

// comparedCell returns a cell of the best setting, under a condition that rules out the current one if there is any.
func comparedCell(a answer) int {
	for cell := range a.Rows {
		if a.SettingsText(cell) != a.SettingsText(a.best) {
			continue
		}
		if current, ok := a.CurrentCell(cell); ok && !a.Rows[current].Eligible {
			return cell
		}
	}
	return a.best
}

// addSettings gives the line that applies the best cell. That of an undecided sweep is no advice, so it stays off the screen.
func addSettings(s *document.Section, a answer) {
	const maxEssential = 400 // runes: five lines

	var sets []string
	for _, change := range a.Changes(a.best) {
		sets = append(sets, change.Key+"="+change.To)
	}

	line := document.Note{Importance: document.Essential, Label: "Settings", Code: []string{words.SetFlags(sets)}}
	switch {
	case a.decision != sweep.Recommended:
		line.Label = "Leading"
		line.Importance = document.Detail
	case len(line.Code[0]) > maxEssential:
		line.Importance = document.Important
	}
	s.Add(line)
}

// addChanges lists the settings of the best cell that the profile lacks.
func addChanges(d *document.Document, a answer) {
	if !a.hasBest() {
		return
	}

	table := document.Table{Head: []string{"setting", "current", "new", "reason"}}
	for _, change := range a.Changes(a.best) {
		reason := ""
		if slices.Contains(a.Given, change) {
			reason = plan.GivenReason
		}
		if change.Differs() {
			from := cmp.Or(change.From, document.NoValue)
			table.Rows = append(table.Rows, []document.Cell{{Text: change.Key}, document.Prose(from), document.Prose(change.To), document.Prose(reason)})
		}
	}

	title := "What to change"
	if a.decision != sweep.Recommended {
		title = "The leading setting, which is not confirmed"
	}
	d.Section(title).Add(table.WithoutEmptyColumns())
}

// cellsText names cells by their numbers, or counts them if they are many.
func cellsText(cells ...int) string {
	const maxNamed = 4

	var numbers []string
	for _, cell := range cells {
		numbers = append(numbers, strconv.Itoa(cell+1))
	}

	switch {
	case len(cells) > maxNamed:
		return result.Plural(len(cells), "cell")
	case len(cells) == 1:
		return "cell " + numbers[0]
	default:
		return "cells " + strings.Join(numbers, ", ")
	}
}

// parsedLimit returns the zero value for a text that is no threshold.
func parsedLimit(expression string) profile.Threshold {
	t, _ := profile.ParseThreshold(expression)
	return t
}

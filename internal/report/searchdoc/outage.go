package searchdoc

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/search"
	"spillway/internal/report/document"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

// Outage returns the document of a search for the longest survived outage, at one load or at several.
func Outage(r *search.OutageReport, folder document.Folder) *document.Document {
	loads := startedLoads(r)
	anyPassed := slices.ContainsFunc(loads, func(l search.LoadReport) bool { return l.Survived > 0 })
	anyFailed := slices.ContainsFunc(loads, func(l search.LoadReport) bool { return l.Missed != nil })
	d := newDocument(&r.Summary, r.Conditions, anyPassed, anyFailed)

	opening := d.Section("")
	switch len(loads) {
	case 0:
		words.NoteMachine(opening, r.Machine, r.TooBusy)
		return d
	case 1:
		addLoad(opening, &loads[0], document.Important)
	default:
		addLoads(opening, loads)
	}
	noteStop(opening, r.Stopped, result.DurationText)
	opening.Note(document.Important, "Time scale", timeScaleTexts(loads)...)
	noteScope(opening, &r.Scope, r.Conditions)

	for _, load := range loads {
		s := d.Section(r.Fault + " at " + format.Rate(load.Rate))
		if len(loads) > 1 {
			addLoad(s, &load, document.Detail)
		}
		s.Add(recoveryPlot(&load), outageRunsTable(&load, folder))
	}
	return d
}

func startedLoads(r *search.OutageReport) []search.LoadReport {
	return slices.DeleteFunc(slices.Clone(r.Loads), func(l search.LoadReport) bool { return len(l.Probes) == 0 })
}

// outageHeadline is about the first load.
func outageHeadline(r *search.OutageReport) string {
	loads := startedLoads(r)
	if len(loads) == 0 {
		return noResultHeadline(r.Stopped, result.DurationText)
	}

	load := loads[0]
	what := r.Fault + " at " + format.Rate(load.Rate)
	low := result.DurationText(load.Survived)
	high := words.OrDash(load.Missed, result.DurationText)
	switch {
	case load.Survived == 0:
		return fmt.Sprintf("No tested outage was survived (%s; the shortest was %s)", what, high)
	case load.Missed == nil:
		return fmt.Sprintf("Longest survived outage: at least %s (%s; no tested outage failed)", low, what)
	default:
		return fmt.Sprintf("Longest survived outage: %s (%s; %s failed)", low, what, high)
	}
}

func limitOf(load *search.LoadReport) *limit {
	l := &limit{Goal: search.Outage{}, low: load.Survived, high: load.Missed, doubts: load.Doubts, reasons: map[float64]string{}}
	for _, p := range load.Probes {
		l.addRun(p.Outage, p.Holds, p.Because)
	}
	return l
}

func shortestFirst(load *search.LoadReport) []search.OutageProbe {
	return slices.SortedStableFunc(slices.Values(load.Probes), func(a, b search.OutageProbe) int { return cmp.Compare(a.Outage, b.Outage) })
}

// addLoad describes the search at one load.
func addLoad(s *document.Section, load *search.LoadReport, importance document.Importance) {
	table := outagesTable(load)
	table.Importance = min(importance, document.Useful)
	s.Add(table)

	l := limitOf(load)
	l.noteFailure(s, importance)
	s.Note(importance, "Confidence", l.confidenceText())

	probes := shortestFirst(load)
	if i := slices.IndexFunc(probes, func(p search.OutageProbe) bool { return !p.Holds && p.Bottleneck.Identified() }); i >= 0 {
		noteBottleneck(s, probes[i].Bottleneck, result.DurationText(probes[i].Outage), importance)
	}
}

// outagesTable has a row for each run, and keeps those up to the shortest failed outage on every screen.
func outagesTable(load *search.LoadReport) document.Table {
	t := document.Table{
		Head:     []string{"outage", "outcome", "recovery", "throughput/s", "latency p99"},
		Optional: []int{3},
		Hint:     "Recovery is the time from the end of the outage until the system was back to normal.",
	}

	var figures []search.Figures
	for i, p := range shortestFirst(load) {
		recovery := words.Or("not seen", p.RecoverySeconds, result.DurationText)
		row := document.Cells(result.DurationText(p.Outage), "", recovery, words.OrDash(p.Goodput, result.NumberText), percentileText(p.Figures, "p99"))
		row[1] = outcomeCell(p.Holds, "survived")

		t.Rows = append(t.Rows, row)
		figures = append(figures, p.Figures)
		if load.Missed == nil || p.Outage < *load.Missed || (p.Outage == *load.Missed && !p.Holds) {
			t.KeptRows = i + 1
		}
	}

	addClassColumns(&t, figures)
	return t.WithoutEmptyColumns()
}

func outageRunsTable(load *search.LoadReport, folder document.Folder) document.Table {
	t := document.Table{Head: []string{"outage", "bottleneck", "run", "result"}}
	for _, p := range shortestFirst(load) {
		outcome := p.Because
		if p.Holds {
			outcome = survivalText(p.RecoverySeconds, p.RemainingDrainSeconds)
		}

		row := document.Cells(result.DurationText(p.Outage), words.Bottleneck(p.Bottleneck))
		t.Rows = append(t.Rows, append(row, folder.Runs(p.Dir), document.Prose(outcome)))
	}
	return t.WithoutEmptyColumns()
}

// addLoads compares the searches at several loads.
func addLoads(s *document.Section, loads []search.LoadReport) {
	table := document.Table{Importance: document.Important, Head: []string{"load", "survived", "failed", "runs"}, KeptRows: min(len(loads), 6)}
	survived := document.Line{Name: "longest survived", Colour: document.Teal}
	failed := document.Line{Name: "shortest failed", Colour: document.Orange}
	var reasons []string

	for _, load := range slices.SortedFunc(slices.Values(loads), func(a, b search.LoadReport) int { return cmp.Compare(a.Rate, b.Rate) }) {
		var longest *float64
		if load.Survived > 0 {
			longest = &load.Survived
		}
		table.AddRow(format.Rate(load.Rate), words.Or("none", longest, result.DurationText), words.OrDash(load.Missed, result.DurationText), strconv.Itoa(len(load.Probes)))
		survived.Points = append(survived.Points, document.Point{X: load.Rate, Y: longest})
		failed.Points = append(failed.Points, document.Point{X: load.Rate, Y: load.Missed, IsHollow: true})

		if load.Missed != nil {
			reasons = append(reasons, fmt.Sprintf("%s at %s: %s", result.DurationText(*load.Missed), format.Rate(load.Rate), limitOf(&load).failureReason(*load.Missed)))
		}
	}

	s.Add(table, document.Plot{Title: "Longest survived outage", X: rateAxis, Y: outageAxis, Lines: []document.Line{survived, failed}})
	s.Note(document.Important, "Failed", reasons...)
}

var outageAxis = document.Axis{Title: "length of the outage (s)", Format: result.NumberText}

func recoveryPlot(load *search.LoadReport) document.Plot {
	recovery := document.Line{Name: "recovery", Colour: document.Teal}
	for _, p := range shortestFirst(load) {
		recovery.Points = append(recovery.Points, document.Point{X: p.Outage, Y: p.RecoverySeconds, IsHollow: !p.Holds})
	}

	plot := document.Plot{Title: "Recovery (hollow dots failed)", X: outageAxis, Lines: []document.Line{recovery}, ShadedFrom: load.Missed}
	plot.Y = document.Axis{Title: "recovery (s)", Format: result.NumberText}
	if load.Survived > 0 {
		plot.Marks = []document.Mark{{X: load.Survived, Text: "survived: " + result.DurationText(load.Survived)}}
	}
	return plot
}

// timeScaleTexts convert the survived outages of shortened runs to production time. A timer that was not shortened
// voids that.
func timeScaleTexts(loads []search.LoadReport) (texts []string) {
	for _, load := range loads {
		switch s := load.Shortening; {
		case s == nil || s.Scale <= 0:
		case s.UnscaledTimer != "":
			return []string{fmt.Sprintf("%g: %s", s.Scale, s.UnscaledTimer)}
		default:
			texts = append(texts, fmt.Sprintf("%g: an outage of %s stands for %s", s.Scale, result.DurationText(load.Survived), result.DurationText(load.Survived/s.Scale)))
		}
	}
	return texts
}

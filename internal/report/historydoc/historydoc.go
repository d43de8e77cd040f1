// Package historydoc builds the document of a gate's history.
package historydoc

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/history"
	"spillway/internal/report/document"
	"spillway/internal/result"
	"spillway/internal/sys/git"
)

// Build returns the document of a history, which has at least one entry.
func Build(name string, entries []history.Entry) *document.Document {
	drifts := document.Table{
		Importance: document.Essential,
		Head:       []string{"figure", "status", "latest", "drift", "limit", "since"},
		Hint: "A drift is the worst product of the ratios of the latest commits, without those beyond the gate's limit. " +
			"It is unclear if the scatter of the ratios may explain it.",
	}
	commits := commitTable(entries)
	var plots []document.Block
	var found []string
	isJudged := false
	for i, latest := range entries[len(entries)-1].Figures {
		if !slices.ContainsFunc(entries, func(e history.Entry) bool { return e.Figures[i].Value != nil }) {
			continue
		}
		plot := plotOf(entries, i)
		drift, hasLimit := history.DriftOf(entries, i)
		isJudged = isJudged || hasLimit
		row := []document.Cell{{Text: plot.Title}, statusOf(drift, hasLimit), {Text: valueText(latest)}}
		drifts.Rows = append(drifts.Rows, append(row, driftCells(drift, entries)...))
		if drift.ExceedsNoise {
			change := format.Change(drift.Product - 1)
			found = append(found, fmt.Sprintf("%s %s in %d commits", plot.Title, change, drift.Gates))
			plot.ShadedFrom = new(float64(drift.From))
			plot.Marks = []document.Mark{{X: float64(drift.From), Text: "drift of " + change + " from here"}}
		}
		plots = append(plots, plot)

		commits.Head = append(commits.Head, plot.Title)
		for n, e := range entries {
			commits.Rows[n] = append(commits.Rows[n], document.Cell{Text: valueText(e.Figures[i])})
		}
	}

	d := &document.Document{Command: "report", Subject: name + " · " + result.Plural(len(entries), "gate")}
	switch {
	case len(found) > 0:
		d.Verdict = "DRIFT"
		d.Tone = document.Bad
		d.Headline = "Beyond the gate's limit, although no single commit was: " + format.List(found)
	case isJudged:
		d.Headline = "No figure has clearly drifted beyond the gate's limit"
	default:
		d.Headline = "Drifts cannot be judged, since no row has both a ratio and its limit; the next gate adds them"
	}
	d.Section("").Add(drifts)
	d.Section("By commit").Add(plots...)
	appendix := d.Section("Commits")
	appendix.IsAppendix = true
	appendix.Add(commits)
	return d
}

func commitTable(entries []history.Entry) document.Table {
	t := document.Table{Head: []string{"number", "commit", "gate"}}
	for n, e := range entries {
		t.AddRow(format.Count(n+1), short(e.Revision), e.Status)
	}
	return t
}

func statusOf(d history.Drift, hasLimit bool) document.Cell {
	switch {
	case !hasLimit:
		return document.Cell{Text: "not judged"}
	case d.ExceedsNoise:
		return document.Cell{Text: "drift", Tone: document.Bad}
	case d.ExceedsLimit:
		return document.Cell{Text: "unclear", Tone: document.Warn}
	default:
		return document.Cell{Text: "no drift", Tone: document.Good}
	}
}

func driftCells(d history.Drift, entries []history.Entry) []document.Cell {
	if d.Gates == 0 { // nothing is worse, or nothing was judged
		return document.Cells(document.NoValue, document.NoValue, document.NoValue)
	}
	return document.Cells(format.Change(d.Product-1), format.Change(d.Limit-1), short(entries[d.From].Revision))
}

// plotOf draws each entry at its number, which starts at 1.
func plotOf(entries []history.Entry, figure int) document.Plot {
	name := entries[0].Figures[figure].Name
	line := document.Line{Name: titleOf(name), Colour: document.Blue}
	for n, e := range entries {
		line.Points = append(line.Points, document.Point{X: float64(n + 1), Y: e.Figures[figure].Value})
	}

	commitAt := func(x float64) string {
		if n := int(x); n >= 1 && n <= len(entries) {
			return short(entries[n-1].Revision)
		}
		return ""
	}
	return document.Plot{
		Title: line.Name,
		X:     document.Axis{Title: "commit", Format: commitAt, IsInteger: true},
		Y:     document.Axis{Format: func(y float64) string { return valueText(history.Figure{Name: name, Value: &y}) }},
		Lines: []document.Line{line},
	}
}

func titleOf(name string) string {
	if scenario, found := strings.CutPrefix(name, history.HeadroomPrefix); found {
		return "Headroom of " + scenario
	}
	if name == history.Capacity {
		return "Capacity"
	}
	return result.NameOf(name)
}

func valueText(f history.Figure) string {
	switch {
	case f.Value == nil:
		return document.NoValue
	case strings.HasPrefix(f.Name, history.HeadroomPrefix):
		return result.NumberText(*f.Value) + "×"
	case strings.HasSuffix(f.Name, "_per_second"):
		return result.NumberText(*f.Value) + "/s"
	default:
		return result.ValueText(f.Name, *f.Value)
	}
}

var commitID = regexp.MustCompile(`^[0-9a-f]{40,}`)

// short abbreviates the id of a commit, and keeps any other text.
func short(revision string) string { return commitID.ReplaceAllStringFunc(revision, git.Short) }

package report

import (
	"cmp"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// opening is the first screen of an answer's page, and the core of its Markdown. parts.html has its template.
type opening struct {
	Command  string
	Verdict  string
	Class    string // good, bad or warn; by default, that of the verdict
	Headline string
	Question string
	Name     string // name of the profile, unless the headline or the question has it

	Bottleneck *bottleneckView
	Lead       noteList // how sure the answer is, and why it is missed
	Tiles      []tile
	MoreTiles  string // says where the figures are that have no tile
	Settings   section
}

// Limits of an opening. The rest of the page has everything.
const (
	maxTiles       = 8
	maxChangedRows = 8
)

// setTiles keeps the first tiles, and counts the others.
func (o *opening) setTiles(tiles []tile) {
	o.Tiles = tiles[:min(len(tiles), maxTiles)]
	if others := len(tiles) - len(o.Tiles); others > 0 {
		o.MoreTiles = "The page has " + result.Plural(others, "more figure") + " in its tables."
	}
}

// setChanges lists the first changes, each a row of key, old value, new value and reason, above the line that applies all.
func (o *opening) setChanges(title string, changes [][]string, line string) {
	o.Settings = section{Title: title, Code: line}
	if len(changes) == 0 {
		o.Settings.Text = []string{"Nothing: the profile already has these settings."}
		return
	}

	o.Settings.Table = settingsGrid(changes[:min(len(changes), maxChangedRows)])
	if others := len(changes) - maxChangedRows; others > 0 {
		o.Settings.Hint = "The line below has " + result.Plural(others, "more change") + "."
	}
}

// settingsGrid takes rows of key, old value, new value and reason.
func settingsGrid(rows [][]string) *grid {
	g := &grid{Head: []string{"setting", "current", "new", "reason"}}
	for _, row := range rows {
		g.Rows = append(g.Rows, []cell{{Text: row[0]}, {Text: cmp.Or(row[1], noValue), Class: "value"}, {Text: row[2], Class: "value"}, {Text: row[3], Class: "prose"}})
	}
	return g.withoutColumnsOf("")
}

// limitText formats the operator and the limit of a threshold, such as "< 2 s".
func limitText(t profile.Threshold) string {
	if t.Op == "" {
		return ""
	}
	return operatorSigns.Replace(t.Op) + " " + format.Limit(t)
}

package report

import (
	"cmp"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/report/table"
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

// tile is a box that shows one headline number. Anchor links to its definition, and Statistic is
// the line that qualifies the value, such as "p99".
type tile struct {
	Name, Anchor, Value, Unit, Statistic string

	// These are set for the figure of a plan or a sweep.
	Before string // with the settings of the user's profile
	Limit  string // with its operator; may be ""
	Status string // of the limit: met, missed or open
}

// Class returns the class of the tile's Status.
func (t tile) Class() string { return statusClass(t.Status) }

func statusClass(status string) string {
	return map[string]string{"met": "good", "open": "warn", "missed": "bad"}[status]
}

// verdictClass returns the CSS class that colours the first word of any answer.
func verdictClass(word string) string {
	switch word {
	case "PASS", "MET", "RECOMMENDED", "LIMIT FOUND", "B IS BETTER":
		return "good"
	case "FAIL", "MISSED", "NONE", "ALL FAILED", "B IS WORSE", "GUARANTEE BROKEN":
		return "bad"
	case "MEASURED", "COMPARED": // these judge nothing
		return ""
	default:
		return "warn"
	}
}

// bottleneckView is the box that names the bottleneck.
type bottleneckView struct {
	Name       string
	Where      string // such as " at 400 msg/s"
	Text       string // evidence and advice
	Try        string // the advice as --set flags; "" if no profile key helps
	Identified bool
}

func bottleneckOf(b *result.Bottleneck) *bottleneckView {
	if b == nil {
		return &bottleneckView{Name: "unknown", Text: noStagesText}
	}
	return &bottleneckView{
		Name:       b.Label(),
		Text:       strings.TrimSpace(b.Evidence + " " + b.Advice),
		Try:        table.SetFlags(b.Set),
		Identified: b.Identified(),
	}
}

const noStagesText = "This result has no stages: its run did not time them, or was aborted. Run the profile again to get them."

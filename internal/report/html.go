package report

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"html/template"
	"io"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"spillway/internal/report/web"
	"spillway/internal/result"
	"spillway/internal/sys/wholefile"
)

//go:embed *.html
var pages embed.FS

// MaxRuns is the maximum number of runs on one page, which is the number of distinct colours.
const MaxRuns = 6

// ErrTooMany is returned for more runs than MaxRuns.
var ErrTooMany = errors.New("too many runs for one page")

// chartSet is the JSON that the page's script draws.
type chartSet struct {
	Windows []window `json:"windows"`
	Charts  []chart  `json:"charts"` // charts over time
	Curves  []chart  `json:"curves"` // charts by percentile
}

// page is the data of page.html. With several runs, its charts and key metrics compare them with
// the first.
type page struct {
	Title       string
	Script      template.JS
	Policy      string // Content-Security-Policy: only the page's own script, and no external resources
	Data        template.JS
	Missing     string // why there are no charts
	Windows     []window
	HasCurves   bool
	HasMore     bool // there are charts for placeMore
	Runs        []view
	Figures     []row  // key metrics
	Unmeasured  string // names the key metrics that no run has
	Diffs       []diffTable
	Definitions template.HTML
}

// Single returns the only run, or nil when there are several.
func (p *page) Single() *view {
	if len(p.Runs) == 1 {
		return &p.Runs[0]
	}
	return nil
}

// diffTable lists values that differ between runs.
type diffTable struct {
	Title, What string // headings of the table and of its first column
	Rows        []row  // a cell for each run
}

// row is a line of a table.
type row struct {
	Name   string
	Anchor string // anchor of its definition; "" for none
	Cells  []string
}

// CheckRunCount returns ErrTooMany unless one page can show this number of runs: 1 to MaxRuns. Call it
// before reading the runs, which is slow.
func CheckRunCount(runs int) error {
	if runs == 0 || runs > MaxRuns {
		return fmt.Errorf("%w: %d, want 1 to %d", ErrTooMany, runs, MaxRuns)
	}
	return nil
}

// HTML renders runs as one self-contained page. Several runs are compared with the first. It
// returns ErrTooMany for more than MaxRuns.
func HTML(w io.Writer, runs ...*Run) error {
	if err := CheckRunCount(len(runs)); err != nil {
		return err
	}
	p, err := newPage(runs)
	if err != nil {
		return err
	}
	return renderPage(w, "page.html", p, nil)
}

// renderPage executes the template of a page, which may use those of parts.html and the functions
// in extra. It writes to w only if that succeeds. A long page gets a table of contents.
func renderPage(w io.Writer, name string, data any, extra template.FuncMap) error {
	funcs := template.FuncMap{
		"anchor":     definitionID,
		"pathParts":  pathParts,
		"proseParts": proseParts,
		"style":      func() template.CSS { return template.CSS(web.Report().Style) }, //nolint:gosec // our own
	}
	t, err := template.New(name).Funcs(funcs).Funcs(extra).ParseFS(pages, name, "parts.html")
	if err != nil {
		return err
	}
	var out bytes.Buffer
	if err := t.Execute(&out, data); err != nil {
		return err
	}
	_, err = w.Write(withContents(out.Bytes()))
	return err
}

// pathPart matches text up to and including the next dot or underscore that follows a letter. It
// splits a name such as latency_seconds.sojourn, but not a number.
var pathPart = regexp.MustCompile(`(?s).*?(?:[a-z][._]|$)`)

// pathParts splits a text where a narrow column may wrap it.
func pathParts(text string) []string { return pathPart.FindAllString(text, -1) }

// quotedCommand matches a command of spillway that a message quotes in backticks.
var quotedCommand = regexp.MustCompile("`(spillway [^`]+)`")

// prosePart is a text, and the command that follows it, if any.
type prosePart struct{ Text, Command string }

// proseParts splits a message at the commands that it quotes, which a page sets as code. Other
// backticks may be a user's, and stay.
func proseParts(text string) (parts []prosePart) {
	done := 0
	for _, at := range quotedCommand.FindAllStringSubmatchIndex(text, -1) {
		parts = append(parts, prosePart{text[done:at[0]], text[at[2]:at[3]]})
		done = at[1]
	}
	return append(parts, prosePart{Text: text[done:]})
}

// Save writes report.html into the directory of a run.
func Save(dir string) error {
	r, err := Open(dir)
	if err != nil {
		return err
	}
	var out bytes.Buffer
	if err := HTML(&out, r); err != nil {
		return err
	}
	return wholefile.Write(filepath.Join(dir, result.FileReport), out.Bytes())
}

func newPage(runs []*Run) (*page, error) {
	charts := chartsOf(runs)
	text, err := json.Marshal(charts) // escapes anything that could close the script element
	if err != nil {
		return nil, err
	}
	p := &page{
		Title:     runs[0].Result.Run.Name,
		Data:      template.JS(text), //nolint:gosec // see above
		Windows:   charts.Windows,
		HasCurves: len(charts.Curves) > 0,
		HasMore:   slices.ContainsFunc(charts.Charts, func(c chart) bool { return c.Place == placeMore }),
	}
	p.Figures, p.Unmeasured = figureRows(runs)
	bundle := web.Report()
	p.Script = template.JS(bundle.Script) //nolint:gosec // our own
	hash := sha256.Sum256([]byte(bundle.Script))
	p.Policy = "default-src 'none'; style-src 'unsafe-inline'; script-src 'sha256-" + base64.StdEncoding.EncodeToString(hash[:]) + "'"
	if len(charts.Charts) == 0 {
		p.Missing = "There are no charts: the run saved no time series."
	}
	if len(runs) > 1 {
		p.Title = fmt.Sprintf("%d runs side by side", len(runs))
		p.Diffs = diffTables(runs)
	}
	for _, r := range runs {
		p.Runs = append(p.Runs, newView(r))
	}
	p.Definitions, err = definitionsHTML()
	return p, err
}

// chartsOf returns the charts of one run, or the charts that compare several.
func chartsOf(runs []*Run) chartSet {
	r := runs[0]
	set := chartSet{Windows: faultWindows(r.Result), Charts: []chart{}, Curves: []chart{}}
	if len(runs) > 1 {
		set.Charts, set.Curves = sideBySide(runs)
		return set
	}
	if r.Series != nil {
		set.Charts = chartsOverTime(r.Series)
		rankLines(set.Charts, r.Result.ClassesWorstFirst(), result.ClassPath)
		rankLines(set.Charts, r.Result.QueuesWorstFirst(), result.QueuePath)
	}
	set.Charts = addLatencyCharts(set.Charts, r)
	if c, ok := dueChart(r.Journal); ok {
		set.Charts = append(set.Charts, c)
	}
	lines := make([]line, len(latencyLogs))
	histories := make([]*History, len(latencyLogs))
	for i, name := range latencyLogs {
		lines[i] = latencyLines[name]
		histories[i] = r.Latency[name]
	}
	if c, ok := percentileChart("Latency by percentile", lines, histories); ok {
		set.Curves = append(set.Curves, c)
	}
	return set
}

// figureRows returns the key metrics that some run has, and a sentence that names the others.
func figureRows(runs []*Run) (out []row, unmeasured string) {
	var missing []string
	anyService := slices.ContainsFunc(runs, func(r *Run) bool { return r.Result.Service != nil })
	for _, f := range Figures(resultsOf(runs)...) {
		if strings.HasPrefix(f.Path, "service.") && !anyService {
			continue
		}
		if !slices.ContainsFunc(runs, func(r *Run) bool { return f.Number(r.Result) != noValue }) {
			missing = append(missing, f.Name)
			continue
		}
		r := row{Name: f.Name, Anchor: f.Anchor()}
		for i, run := range runs {
			r.Cells = append(r.Cells, f.Value(run.Result))
			if i > 0 {
				r.Cells = append(r.Cells, f.Difference(runs[0].Result, run.Result))
			}
		}
		out = append(out, r)
	}
	return out, notMeasuredSentence(missing)
}

func resultsOf(runs []*Run) []*result.Result {
	results := make([]*result.Result, len(runs))
	for i, r := range runs {
		results[i] = r.Result
	}
	return results
}

// notMeasuredSentence names what a table leaves out, or returns "" without names.
func notMeasuredSentence(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return "Not measured: " + strings.Join(names, "; ") + "."
}

// diffTables returns the non-empty tables of differences between the runs.
func diffTables(runs []*Run) []diffTable {
	tables := []diffTable{{"Settings that differ", "setting", settingDiffs(runs)}, {"Servers and machines that differ", "part", environmentDiffs(runs)}}
	return slices.DeleteFunc(tables, func(u diffTable) bool { return len(u.Rows) == 0 })
}

// settingDiffs returns the settings in which the runs' profiles differ.
func settingDiffs(runs []*Run) []row {
	settings := make([]map[string]string, len(runs))
	for i, r := range runs {
		settings[i] = settingsOf(r.Result)
		addDefaults(settings[i], r.Result)
	}
	return differingRows(settings)
}

// environmentDiffs returns the differences between the runs' environments.
func environmentDiffs(runs []*Run) []row {
	environments := make([]map[string]string, len(runs))
	for i, r := range runs {
		environments[i] = map[string]string{}
		for _, entry := range environmentRows(r.Result) {
			environments[i][entry.Name] = entry.Cells[0]
		}
	}
	return differingRows(environments)
}

// differingRows returns a row for each key whose value is not the same in all maps.
func differingRows(texts []map[string]string) []row {
	names := map[string]bool{}
	for _, values := range texts {
		for name := range values {
			names[name] = true
		}
	}
	var out []row
	for _, name := range slices.Sorted(maps.Keys(names)) {
		r := row{Name: name}
		for _, values := range texts {
			r.Cells = append(r.Cells, values[name])
		}
		if slices.ContainsFunc(r.Cells, func(c string) bool { return c != r.Cells[0] }) {
			out = append(out, r)
		}
	}
	return out
}

package rundoc

import (
	"bytes"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"html/template"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/report/document"
	"spillway/internal/report/web"
	"spillway/internal/result"
	"spillway/internal/sys/wholefile"
)

// MaxRuns is the maximum number of runs on one page, which is the number of distinct colours.
const MaxRuns = 6

// ErrTooMany is returned for more runs than MaxRuns.
var ErrTooMany = errors.New("too many runs for one page")

// CheckRunCount returns ErrTooMany unless one page can show this number of runs: 1 to MaxRuns. Call it
// before reading the runs, which is slow.
func CheckRunCount(runs int) error {
	if runs == 0 || runs > MaxRuns {
		return fmt.Errorf("%w: %d, want 1 to %d", ErrTooMany, runs, MaxRuns)
	}
	return nil
}

// HTML writes the document of runs as one self-contained page, with its charts and the definitions of its figures. It
// returns ErrTooMany for more than MaxRuns.
func HTML(w io.Writer, runs ...*Run) error {
	if err := CheckRunCount(len(runs)); err != nil {
		return err
	}

	charts := chartsOf(runs)
	data, dataErr := json.Marshal(charts) // escapes anything that could close the script element
	definitions, definitionsErr := definitionsHTML()
	if err := errors.Join(dataErr, definitionsErr); err != nil {
		return err
	}

	d := build(runs, &charts)
	d.Script = &document.Script{Code: template.JS(web.Report().Script), Data: template.JS(data)} //nolint:gosec // our own, and escaped
	addAppendix(d, "How each figure is defined", document.Markup(definitions))
	return document.HTML(w, d)
}

func addAppendix(d *document.Document, title string, blocks ...document.Block) {
	s := d.Section(title)
	s.IsAppendix = true
	s.Add(blocks...)
}

// chartSet is the JSON that the page's script draws.
type chartSet struct {
	Windows []window `json:"windows"`
	Charts  []chart  `json:"charts"` // charts over time
	Curves  []chart  `json:"curves"` // charts by percentile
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
		rankLines(set.Charts, ClassesWorstFirst(r.Result), result.ClassPath)
		rankLines(set.Charts, QueuesWorstFirst(r.Result), result.QueuePath)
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

// place returns the element in which the script draws the charts of a place, or "" if there are none.
func (set *chartSet) place(id string) document.Markup {
	if !slices.ContainsFunc(set.Charts, func(c chart) bool { return c.Place == id }) {
		return ""
	}
	return document.Markup(`<div id="` + id + `"></div>`)
}

// mainPlaces returns the places of the charts below the tiles, with their toolbar.
func (set *chartSet) mainPlaces() document.Markup {
	if len(set.Charts) == 0 {
		return `<p class="note">There are no charts: the run saved no time series.</p>`
	}
	return `<h2 class="unseen">Over time</h2>` + set.place(placeRequests) + set.place(placeFirst) + set.place(placeLatency) +
		`<div class="screen toolbar" id="toolbar"></div>`
}

func (set *chartSet) curvesPlace() document.Markup {
	if len(set.Curves) == 0 {
		return ""
	}
	return `<div id="curves"></div>`
}

//go:embed diagrams.html
var diagramTemplates string

// diagram draws one of the templates of diagrams.html.
func diagram(name string, data any) document.Markup {
	var out strings.Builder
	_ = template.Must(template.New("").Parse(diagramTemplates)).ExecuteTemplate(&out, name, data) // the tests draw each of them
	return document.Markup(out.String())
}

// Save writes report.html into the directory of a run. For parentHref, see Run.
func Save(dir, parentHref string) error {
	r, err := OpenForPage(dir)
	if err != nil {
		return err
	}
	r.ParentHref = parentHref

	var out bytes.Buffer
	if err := HTML(&out, r); err != nil {
		return err
	}
	return wholefile.Write(filepath.Join(dir, result.FileReport), out.Bytes())
}

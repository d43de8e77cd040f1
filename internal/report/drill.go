package report

import (
	"cmp"
	"fmt"
	"html/template"
	"io"
	"slices"

	"spillway/internal/drill"
	"spillway/internal/report/table"
	"spillway/internal/report/web"
	"spillway/internal/result"
)

// FileSuite is the name of the suite's HTML page, next to the directories of its drills.
const FileSuite = "drills.html"

// suitePage is the data of drill.html.
type suitePage struct {
	*drill.Answer
	Started, FirstRun string        // date and id of the first run; "" if no drill ran
	Failed            []failedDrill // the failed drills, then the inconclusive ones
	Others            []*drill.Result
	Unchecked         []string
}

// failedDrill is a drill with what happened, why, and the fix.
type failedDrill struct {
	*drill.Result
	Lead Lead
}

// Suite writes the report as one page without scripts. Its links to the reports of the runs are
// relative, so the directory can be moved.
func Suite(w io.Writer, r *drill.Report) error {
	return writeSuite(w, &drill.Answer{Report: *r}, func(o *drill.Result) string { return o.Name + "/" + result.FileReport })
}

// DrillsHTML writes the page of the drills in dir. Its links are relative to pageDir, where it will
// be saved.
func DrillsHTML(w io.Writer, a *drill.Answer, dir, pageDir string) error {
	return writeSuite(w, a, func(o *drill.Result) string { return linker{dir, pageDir}.reportURL(o.Name) })
}

// writeSuite writes the page. href returns the link to the report of a drill that was run, or "".
func writeSuite(w io.Writer, a *drill.Answer, href func(*drill.Result) string) error {
	classes := map[string]string{
		"":                         "warn",
		string(drill.Pass):         "good",
		string(drill.Fail):         "bad",
		string(drill.Inconclusive): "warn",
		string(result.Invalid):     "warn",
		string(drill.Skipped):      "skipped",
	}
	return renderPage(w, "drill.html", suitePageOf(a), template.FuncMap{
		"class":  func(status any) string { return classes[fmt.Sprint(status)] },
		"report": href,
		"notes":  table.DrillNotes,
	})
}

func suitePageOf(a *drill.Answer) *suitePage {
	r := withTitles(a)
	p := &suitePage{Answer: r, Unchecked: drill.Unchecked(r.Drills).Reasons()}
	var inconclusive []failedDrill
	rows := r.Rows()
	for i := range rows {
		o := &rows[i]
		if p.FirstRun == "" && o.RunID != "" {
			p.Started = web.Date(o.StartedAt)
			p.FirstRun = o.RunID
		}
		switch o.Status {
		case drill.Fail:
			p.Failed = append(p.Failed, failedDrill{o, drillLead(o)})
		case drill.Inconclusive:
			inconclusive = append(inconclusive, failedDrill{o, drillLead(o)})
		default:
			p.Others = append(p.Others, o)
		}
	}
	p.Failed = append(p.Failed, inconclusive...)
	return p
}

// withTitles returns an answer whose drills all have a title and a line. Built-in drills lack them.
func withTitles(a *drill.Answer) *drill.Answer {
	if !a.BuiltIn {
		return a
	}
	titled := *a
	titled.Drills = slices.Clone(a.Drills)
	for i := range titled.Drills {
		o := &titled.Drills[i]
		o.Title = o.Name
		o.Summary = cmp.Or(o.Line(), table.DrillEvidence(o))
	}
	return &titled
}

// drillLead returns the problems of a drill that did not pass. If the drill lists none, its summary
// line is the headline.
func drillLead(o *drill.Result) Lead {
	if len(o.Problems) == 0 {
		return Lead{Headline: o.Line()}
	}
	return leadOfProblems(o.Problems, len(o.Problems))
}

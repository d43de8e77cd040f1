package drill

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"slices"

	"spillway/internal/report"
	"spillway/internal/report/web"
	"spillway/internal/result"
)

// FilePage is the name of the suite's HTML page, next to the directories of its drills.
const FilePage = "drills.html"

//go:embed page.html
var pageTemplate string

// page is the data of page.html.
type page struct {
	*Report
	Started, FirstRun string        // date and id of the first run; "" if no drill ran
	Failed            []failedDrill // the failed drills, then the inconclusive ones
	Others            []*Outcome
	Unchecked         []string
}

// failedDrill is a drill with what happened, why, and the fix.
type failedDrill struct {
	*Outcome
	Lead report.Lead
}

// HTML writes the report as one page without scripts. Its links to the reports of the runs are
// relative, so the directory can be moved.
func (r *Report) HTML(w io.Writer) error {
	classes := map[string]string{string(Pass): "good", string(Fail): "bad", string(Inconclusive): "warn", string(result.Invalid): "warn", string(Skipped): "skipped"}
	t, err := template.New(FilePage).Funcs(template.FuncMap{
		"style":  func() template.CSS { return template.CSS(web.Report().Style) },
		"class":  func(status any) string { return classes[fmt.Sprint(status)] },
		"report": func(o *Outcome) string { return o.Name + "/" + result.FileReport },
		"notes":  func(o *Outcome) []string { return slices.Concat(o.earlierAttemptLines(), o.Notes) },
	}).Parse(pageTemplate)
	if err != nil {
		return err
	}
	return t.Execute(w, r.page())
}

func (r *Report) page() *page {
	p := &page{Report: r, Unchecked: Unchecked(r.Drills).Reasons()}
	var inconclusive []failedDrill
	for i := range r.Drills {
		o := &r.Drills[i]
		if p.FirstRun == "" && o.RunID != "" {
			p.Started, p.FirstRun = web.Date(o.startedAt), o.RunID
		}
		switch o.Status {
		case Fail:
			p.Failed = append(p.Failed, failedDrill{o, o.lead()})
		case Inconclusive:
			inconclusive = append(inconclusive, failedDrill{o, o.lead()})
		default:
			p.Others = append(p.Others, o)
		}
	}
	p.Failed = append(p.Failed, inconclusive...)
	return p
}

// lead returns the problems of a drill that did not pass. Its line stands in for them if no run was
// judged to have failed.
func (o *Outcome) lead() report.Lead {
	if len(o.problems) == 0 {
		return report.Lead{Headline: o.Line()}
	}
	return report.LeadOfProblems(o.problems)
}

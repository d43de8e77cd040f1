package drill

import (
	_ "embed"
	"html/template"
	"io"

	"spillway/internal/result"
	"spillway/internal/ui/web"
)

// FilePage is the name of the suite's HTML page, next to the directories of its drills.
const FilePage = "drills.html"

//go:embed page.html
var pageTemplate string

// HTML writes the report as one page without scripts. Its links to the reports of the runs are
// relative, so the directory can be moved.
func (r *Report) HTML(w io.Writer) error {
	classes := map[string]string{string(Pass): "good", string(Fail): "bad", string(Inconclusive): "warn", string(result.Invalid): "warn", string(Skipped): "hint"}
	t, err := template.New(FilePage).Funcs(template.FuncMap{
		"style":  func() template.CSS { return template.CSS(web.Report().Style) },
		"class":  func(status string) string { return classes[status] },
		"report": func(o Outcome) string { return o.Name + "/" + result.FileReport },
	}).Parse(pageTemplate)
	if err != nil {
		return err
	}
	return t.Execute(w, r)
}

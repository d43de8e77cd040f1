package report_test

import (
	"encoding/csv"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/internal/drill"
	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/report/terminal"
	"spillway/internal/result"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

// recordedDrill is an entry of recorded.json: the part of an outcome that is not in the run's result.
type recordedDrill struct {
	Name      string  `json:"name"`
	Seconds   float64 `json:"seconds"`
	Skipped   string  `json:"skipped"` // the reason; "" if the drill ran
	Details   string  `json:"details"`
	Reproduce string  `json:"reproduce"`
}

var styleSheet = regexp.MustCompile(`(?s)<style>.*?</style>`)

// The results are those of real drills: of examples/inventory without the unique key of its inbox, and of
// examples/shop with the defect publish-before-commit.
func TestGolden_serviceSuites(t *testing.T) {
	t.Parallel()
	for dir, service := range map[string]string{"drills": "inventory", "producer": "shop"} {
		t.Run(service, func(t *testing.T) {
			t.Parallel()
			r := &drill.Report{Name: service, Page: filepath.Join(dir, report.FileSuite)}
			for _, d := range recordedDrills(t, dir) {
				r.Drills = append(r.Drills, d.judge(t, dir))
			}
			equalGoldenOutcomes(t, dir, r.Drills, func(w io.Writer) error { return terminal.Suite(w, r) })
			page := styleSheet.ReplaceAllString(golden.Rendered(t, report.Suite, r), "<style>…</style>")
			golden.Equal(t, filepath.Join("golden", dir+".html"), page)
			answer := &drill.Answer{Report: *r}
			golden.Equal(t, filepath.Join("golden", dir+".md"), golden.Rendered(t, report.DrillsMarkdown, answer))
			equalAfterSaving(t, answer)
		})
	}
}

func TestGolden_builtInDrills(t *testing.T) {
	t.Parallel()
	const dir = "builtin"
	var outcomes []drill.Result
	for _, d := range recordedDrills(t, dir) {
		outcomes = append(outcomes, drill.NewResult(d.Name, recordedResult(t, dir, d.Name), nil, d.Seconds))
	}
	equalGoldenOutcomes(t, dir, outcomes, func(w io.Writer) error { return terminal.Drills(w, outcomes) })
}

// equalAfterSaving checks that an answer has lost nothing in its JSON that a format shows.
func equalAfterSaving(t *testing.T, answer *drill.Answer) {
	t.Helper()
	saved := must.Get(drill.ReadAnswer(must.Get(json.Marshal(answer))(t)))(t)
	saved.Page = answer.Page
	asHTML := func(w io.Writer, a *drill.Answer) error { return report.Suite(w, &a.Report) }
	for _, render := range []func(io.Writer, *drill.Answer) error{terminal.DrillAnswer, report.DrillsMarkdown, report.DrillsCSV, asHTML} {
		if got, want := golden.Rendered(t, render, saved), golden.Rendered(t, render, answer); got != want {
			t.Errorf("after saving:\n%s\nwant:\n%s", got, want)
		}
	}
}

func equalGoldenOutcomes(t *testing.T, dir string, outcomes []drill.Result, text func(io.Writer) error) {
	t.Helper()
	for extension, write := range map[string]func(io.Writer) error{
		".txt":  text,
		".json": func(w io.Writer) error { return drill.JSON(w, outcomes) },
		".xml":  func(w io.Writer) error { return report.DrillsJUnit(w, outcomes) },
	} {
		golden.Equal(t, filepath.Join("golden", dir+extension), golden.Written(t, write))
	}
}

// judge returns the outcome of a service's drill.
func (d recordedDrill) judge(t *testing.T, dir string) drill.Result {
	t.Helper()
	drills := drill.DrillsOf(profile.Recorded(recordedResult(t, dir, "steady-load").Profile))
	definition := &drills[slices.IndexFunc(drills, func(s drill.ServiceDrill) bool { return s.Name == d.Name })]
	o := drill.Skip(d.Name, d.Skipped)
	if d.Skipped == "" {
		res := recordedResult(t, dir, d.Name)
		trial := drill.Trial{Drill: definition, Profile: profile.Recorded(res.Profile), Result: res}
		judgement := trial.Judge()
		judgement.AlignResult(res)
		o = drill.NewResult(d.Name, res, nil, d.Seconds)
		judgement.Apply(&o)
	}
	o.Title, o.Description = definition.Title(), definition.Doc
	o.Details, o.Reproduce = d.Details, d.Reproduce
	return o
}

func recordedDrills(t *testing.T, dir string) (drills []recordedDrill) {
	t.Helper()
	text := must.Get(os.ReadFile(filepath.Join("testdata", "16933ef2", dir, "recorded.json")))(t)
	must.Do(t, json.Unmarshal(text, &drills))
	return drills
}

func recordedResult(t *testing.T, dir, name string) *result.Result {
	t.Helper()
	res := must.Get(upgrade.ReadResult(filepath.Join("testdata", "16933ef2", dir, name+".json")))(t)
	res.Dir = filepath.Join(dir, name)
	return res
}

func TestReportHTML(t *testing.T) {
	t.Parallel()
	const markup = "<script>alert(1)</script>"
	r := &drill.Report{Name: markup, Drills: []drill.Result{
		{Name: "poison-message", Status: drill.Fail, Folder: "/tmp/out/poison-message", Summary: markup, Reasons: []string{markup}, Details: markup, Reproduce: markup,
			Warnings: []result.Finding{{What: markup}}},
		drill.Skip("reordering", markup),
	}}
	var page strings.Builder
	must.Do(t, report.Suite(&page, r))
	if got := page.String(); strings.Contains(got, "<script") || strings.Count(got, "<a href") != 1 || !strings.Contains(got, `<a href="poison-message/report.html">`) {
		t.Errorf("want no markup from texts, and one relative link:\n%s", got)
	}
}

func TestDrills_keepTextsLiteral(t *testing.T) {
	t.Parallel()
	const text = "=1|<b>@me\n```\x1b"
	a := &drill.Answer{Incomplete: text, Report: drill.Report{Name: text, Drills: []drill.Result{
		{Name: "a", Title: text, Status: drill.Fail, Summary: text, Reasons: []string{text}, Notes: []string{text}, Remedies: []string{text}, Reproduce: text},
		{Name: "b", Status: drill.Pass, Tables: []string{text}, Warnings: []result.Finding{{What: text}}},
	}}}
	for line := range strings.Lines(golden.Rendered(t, report.DrillsMarkdown, a)) {
		isCode := strings.HasPrefix(line, "    =1|<b>@me ```")
		if strings.Contains(line, "\x1b") || (!isCode && (strings.ContainsAny(line, "<@") || strings.Contains(line, "1|") || strings.Contains(line, "``"))) {
			t.Errorf("Markdown has markup from a text: %q", line)
		}
	}
	rows := must.Get(csv.NewReader(strings.NewReader(golden.Rendered(t, report.DrillsCSV, a))).ReadAll())(t)
	if len(rows) != 3 || !strings.HasPrefix(rows[1][2], "'=1|<b>@me ") {
		t.Errorf("CSV has a formula, or lacks the text: %q", rows)
	}
}

// Only the page knows that a drill whose run passed was inconclusive, and that another was not run.
func TestReadDrills_takesStatusesFromThePage(t *testing.T) {
	t.Parallel()
	dir, res := t.TempDir(), recordedResult(t, "drills", "steady-load")
	missed, notRun := drill.NewResult("steady-load", res, nil, 1), drill.Skip("deadlock", "not run: <why>")
	missed.Title, missed.Status, missed.Summary = "steady load", drill.Inconclusive, "the fault missed"
	missed.Earlier, missed.Notes = []string{"inconclusive: 'once'"}, []string{"a note"}
	notRun.Title, notRun.Status = "deadlock", drill.Inconclusive
	want := &drill.Answer{Report: drill.Report{Name: "a & b", Drills: []drill.Result{missed, notRun}, Page: filepath.Join(dir, report.FileSuite)}}
	run := must.Get(os.ReadFile(filepath.Join("testdata", "16933ef2", "drills", "steady-load.json")))(t)
	must.Do(t, os.Mkdir(filepath.Join(dir, "steady-load"), 0o755))
	must.Do(t, os.WriteFile(filepath.Join(dir, "steady-load", result.FileResult), run, 0o644))
	must.Do(t, os.WriteFile(want.Page, []byte(golden.Rendered(t, report.Suite, &want.Report)), 0o644))

	got := must.Get(report.ReadDrills(dir))(t)
	if got, want := golden.Rendered(t, terminal.DrillAnswer, got), golden.Rendered(t, terminal.DrillAnswer, want); got != want {
		t.Errorf("read as:\n%s\nwant:\n%s", got, want)
	}
}

func TestDrillsMarkdown_doesNotPassDrillsThatEndedEarly(t *testing.T) {
	t.Parallel()
	outcomes := []drill.Result{{Name: "poison", Status: drill.Pass}}
	for want, jobs := range map[string][]drill.Job{
		"**PASS** built-in workers&#58; 1 of 1 drill passed\n\n|":                                                              {{Name: "poison"}},
		"**NO VERDICT** built-in workers&#58; 1 of 1 drill passed\n\n**Incomplete:** The command ended before it ran reorder.": {{Name: "poison"}, {Name: "reorder"}},
	} {
		if got := golden.Rendered(t, report.DrillsMarkdown, drill.BuiltInAnswer(outcomes, jobs)); !strings.HasPrefix(got, want) {
			t.Errorf("got:\n%s\nwant it to start with:\n%s", got, want)
		}
	}
}

func TestDrillsMarkdown_quotesALogBelowTheTable(t *testing.T) {
	t.Parallel()
	o := drill.NewResult("steady-load", nil, errors.New("it exited\nit logged twice: boom\nthe end of its output:\n  Traceback:\n    boom"), 0)
	o.Title = "steady load"
	got := golden.Rendered(t, report.DrillsMarkdown, &drill.Answer{Report: drill.Report{Drills: []drill.Result{o}}})
	if want := "it exited; it logged twice&#58; boom |\n\nThe end of the output in steady load:\n\n    Traceback:\n      boom\n"; !strings.Contains(got, want) {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

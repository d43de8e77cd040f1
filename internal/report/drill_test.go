package report_test

import (
	"encoding/json"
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
	"spillway/internal/result/stored"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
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
		})
	}
}

func TestGolden_builtInDrills(t *testing.T) {
	t.Parallel()
	const dir = "builtin"
	var outcomes []drill.Outcome
	for _, d := range recordedDrills(t, dir) {
		outcomes = append(outcomes, drill.NewOutcome(d.Name, recordedResult(t, dir, d.Name), nil, d.Seconds))
	}
	equalGoldenOutcomes(t, dir, outcomes, func(w io.Writer) error { return terminal.Drills(w, outcomes) })
}

func equalGoldenOutcomes(t *testing.T, dir string, outcomes []drill.Outcome, text func(io.Writer) error) {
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
func (d recordedDrill) judge(t *testing.T, dir string) drill.Outcome {
	t.Helper()
	drills := drill.DrillsOf(profile.Recorded(recordedResult(t, dir, "steady-load").Profile))
	definition := &drills[slices.IndexFunc(drills, func(s drill.ServiceDrill) bool { return s.Name == d.Name })]
	o := drill.Skip(d.Name, d.Skipped)
	if d.Skipped == "" {
		res := recordedResult(t, dir, d.Name)
		trial := drill.Trial{Drill: definition, Profile: profile.Recorded(res.Profile), Result: res}
		judgement := trial.Judge()
		judgement.AlignResult(res)
		o = drill.NewOutcome(d.Name, res, nil, d.Seconds)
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
	res := must.Get(stored.Read(filepath.Join("testdata", "16933ef2", dir, name+".json")))(t)
	res.Dir = filepath.Join(dir, name)
	return res
}

func TestReportHTML(t *testing.T) {
	t.Parallel()
	const markup = "<script>alert(1)</script>"
	r := &drill.Report{Name: markup, Drills: []drill.Outcome{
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

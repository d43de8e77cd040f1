package report_test

import (
	"encoding/csv"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/drill"
	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/report/document"
	"spillway/internal/report/document/documenttest"
	"spillway/internal/report/drilldoc"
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

// The results are those of real drills: of examples/inventory without the unique key of its inbox, and of
// examples/shop with the defect publish-before-commit.
func TestGolden_serviceSuites(t *testing.T) {
	t.Parallel()
	for dir, service := range map[string]string{"drills": "inventory", "producer": "shop"} {
		t.Run(service, func(t *testing.T) {
			t.Parallel()
			r := drill.Report{Name: service}
			for _, d := range recordedDrills(t, dir) {
				r.Drills = append(r.Drills, d.judge(t, dir))
			}
			equalGoldenAnswer(t, dir, &drill.Answer{Report: r})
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
	equalGoldenAnswer(t, dir, drill.BuiltInAnswer(outcomes, nil))
}

// equalGoldenAnswer also checks that the answer loses nothing in its JSON that a format shows.
func equalGoldenAnswer(t *testing.T, dir string, answer *drill.Answer) {
	t.Helper()
	saved := must.Get(drill.ReadAnswer(must.Get(json.Marshal(answer))(t)))(t)
	for _, a := range []*drill.Answer{answer, saved} {
		documenttest.Golden(t, filepath.Join("golden", dir+".txt"), drilldoc.Build(a, document.Folder{}))
		golden.Equal(t, filepath.Join("golden", dir+".xml"), golden.Rendered(t, report.DrillsJUnit, a.Drills))
	}

	golden.Equal(t, filepath.Join("golden", dir+".json"), golden.Rendered(t, drill.JSON, answer.Drills))
	if got, want := golden.Rendered(t, report.DrillsCSV, saved), golden.Rendered(t, report.DrillsCSV, answer); got != want {
		t.Errorf("after saving:\n%s\nwant:\n%s", got, want)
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

func TestDrillsCSV_keepsTextsLiteral(t *testing.T) {
	t.Parallel()
	a := &drill.Answer{Report: drill.Report{Drills: []drill.Result{{Name: "a", Status: drill.Fail, Summary: "=1|<b>@me\n\x1b"}}}}
	rows := must.Get(csv.NewReader(strings.NewReader(golden.Rendered(t, report.DrillsCSV, a))).ReadAll())(t)
	if len(rows) != 2 || !strings.HasPrefix(rows[1][2], "'=1|<b>@me ") {
		t.Errorf("CSV has a formula, or lacks the text: %q", rows)
	}
}

// Only the page knows that a drill whose run passed was inconclusive, and that another was not run.
func TestReadDrills_takesStatusesFromThePage(t *testing.T) {
	t.Parallel()
	const page = `<h1><bdi>a &amp; b</bdi>: 2 of 2 drills inconclusive</h1>
<section class="drill failed">
<h2><span class="status warn">inconclusive</span> <a href="steady-load/report.html">steady load</a></h2>
<p class="about"> Run <bdi>RUN</bdi></p>
<p class="about"><bdi>attempt 1 inconclusive: &#39;once&#39;</bdi></p>
<p class="about"><bdi>a note</bdi></p>
<p class="what"><strong><bdi>the fault missed</bdi></strong></p>
</section>
<section class="drill failed">
<h2><span class="status warn">inconclusive</span> deadlock</h2>
<p class="about"></p>
<p class="what"><strong><bdi>not run: &lt;why&gt;</bdi></strong></p>
</section></html>`
	const want = `INVALID  a & b: 2 of 2 drills inconclusive

  ????  steady load  the fault missed
                     attempt 1 inconclusive: 'once'
                     a note
  ????  deadlock     not run: <why>
`
	dir := t.TempDir()
	run := must.Get(os.ReadFile(filepath.Join("testdata", "16933ef2", "drills", "steady-load.json")))(t)
	runID := recordedResult(t, "drills", "steady-load").Run.ID
	must.Do(t, os.Mkdir(filepath.Join(dir, "steady-load"), 0o755))
	must.Do(t, os.WriteFile(filepath.Join(dir, "steady-load", result.FileResult), run, 0o644))
	must.Do(t, os.WriteFile(filepath.Join(dir, report.FileSuite), []byte(strings.Replace(page, "RUN", runID, 1)), 0o644))

	d := drilldoc.Build(must.Get(report.ReadDrills(dir))(t), document.Folder{})
	if got := (document.Terminal{}).Screen(d); !strings.HasPrefix(got, want) {
		t.Errorf("read as:\n%s\nwant:\n%s", got, want)
	}
}

package report_test

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/search"
	"spillway/internal/analysis/series"
	"spillway/internal/model"
	"spillway/internal/report"
	"spillway/internal/result"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

// awkwardDir is a run directory whose name parses as a URL with a scheme and a fragment.
const awkwardDir = `javascript:a #"b`

// answerDir saves an answer next to the reports of three runs.
func answerDir(t *testing.T, answer any) string {
	t.Helper()
	dir := t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(dir, report.FileAnswer), must.Get(json.Marshal(answer))(t), 0o600))
	for _, run := range []string{"a/01", "b/01", awkwardDir} {
		must.Do(t, os.MkdirAll(filepath.Join(dir, run), 0o755))
		must.Do(t, os.WriteFile(filepath.Join(dir, run, result.FileReport), nil, 0o600))
	}
	return dir
}

func render(t *testing.T, dir, pageDir string) string {
	t.Helper()
	return golden.Written(t, func(w io.Writer) error {
		return must.Get(report.ReadAnswer(dir))(t).HTML(w, pageDir)
	})
}

// pageOf returns the body of an answer's page.
func pageOf(t *testing.T, answer any) string {
	t.Helper()
	dir := answerDir(t, answer)
	_, body, _ := strings.Cut(render(t, dir, dir), "<body")
	return body
}

func rateAnswer() *search.RateReport {
	x := result.Number
	bottleneck := &result.Bottleneck{Name: "concurrency", Evidence: hostile, Set: []string{"workers.concurrency=8"}}
	return &search.RateReport{
		Command: "search", For: "rate", Sustained: 300, Missed: x(400), Knee: x(100), Bottleneck: bottleneck, BottleneckRate: x(400),
		Summary: search.Summary{Name: hostile, Headline: "300 msg/s", Details: []string{hostile}, Notes: []string{hostile}, Next: []series.Next{{Why: hostile, Command: hostile}}},
		Rates: []search.RatePoint{
			{Rate: 100, Holds: true, Goodput: x(100), P50: x(0.001), P99: x(0.01), Dirs: []string{"a/01"}},
			{Rate: 300, Holds: true, Goodput: x(300), P50: x(0.01), P99: x(0.1), Dirs: []string{awkwardDir, "removed"}},
			{Rate: 400, Because: hostile, Goodput: x(320), P50: x(1), P99: x(10), Bottleneck: bottleneck},
		},
	}
}

func outageAnswer() *search.OutageReport {
	x := result.Number
	return &search.OutageReport{Command: "search", For: "outage", Fault: hostile, Summary: search.Summary{Headline: "4 s"}, Loads: []search.LoadReport{
		{Rate: 100, Survived: 4, Missed: x(8), Probes: []search.OutageProbe{{Outage: 8, Because: hostile, Dir: "b/01", Bottleneck: &result.Bottleneck{Name: "retries"}}, {Outage: 4, Holds: true, RecoverySeconds: x(2), Dir: "a/01"}}},
		{Rate: 200, Missed: x(4), Probes: []search.OutageProbe{{Outage: 4, RecoverySeconds: x(30)}}},
	}}
}

func comparedRows() []compare.RowSummary {
	x := result.Number
	return []compare.RowSummary{
		{Metric: "latency_seconds.sojourn.p99", A: x(1), B: x(5), Change: x(4), Low: x(3), High: x(5), Outcome: "worse", ValuesA: []float64{1}, ValuesB: []float64{5}},
		{Metric: "rates.applied_per_second", HigherIsBetter: true, A: x(100), B: x(100), Change: x(0), Outcome: "undecided", ValuesA: []float64{100}, ValuesB: []float64{100}},
		{Metric: "messages.parked", A: x(0), B: x(7), Outcome: "worse", ValuesA: []float64{0}, ValuesB: []float64{7}},
		{Metric: "inbox.commits_per_message", Outcome: "unknown", Reason: hostile},
	}
}

func compareAnswer() *compare.Answer {
	return &compare.Answer{Command: "compare", Next: hostile, Comparisons: []compare.Summary{{
		Headline: hostile, Paired: true, Interval: "98 % interval", Rows: comparedRows(), Settings: []string{hostile},
		A: compare.SideSummary{Name: hostile, Dirs: []string{"a/01"}}, B: compare.SideSummary{Name: hostile, Dirs: []string{"b/01"}},
	}}}
}

func gateAnswer() *gate.Answer {
	c := compareAnswer().Comparisons[0]
	a := &gate.Answer{
		Command: "gate", Status: gate.Fail, Next: "spillway gate --accept", NextWhy: "if the change is intended", Headline: "FAIL  mine: regression; " + hostile, Paired: true, Baseline: c.A, Candidate: c.B, Interval: c.Interval,
		Checks: []gate.CheckAnswer{{Name: hostile, Status: gate.Pass, Reason: hostile}}, Notes: []string{hostile},
	}
	for i, row := range c.Rows {
		row.Outcome = []string{"fail", "pass", "fail", "unknown"}[i]
		a.Metrics = append(a.Metrics, gate.MetricAnswer{RowSummary: row, Allowed: "20.0 %", Limit: []*float64{new(1.2), new(95.0), new(1.0), nil}[i]})
	}
	return a
}

func planAnswer() *plan.Plan {
	x := result.Number
	return &plan.Plan{
		Command: "plan", Met: true, Asked: plan.Asked{RatePerSecond: 200, Backlog: 180000, WithinSeconds: 600}, Next: []series.Next{{Command: hostile}}, Notes: []string{hostile},
		Simulated:  model.Figures{DrainSeconds: x(500)},
		Settings:   []plan.Setting{{Path: "service.count", Value: "2", Reason: hostile}},
		Objectives: []result.ThresholdOutcome{{Expression: "latency_seconds.sojourn.p99<1s", Observed: x(0.2), OK: true}},
		Certainty:  plan.Certainty{Level: plan.Poor, Reasons: []string{hostile}, Ignored: []string{"workers.limit"}, Hardware: hostile},
		Drain:      []plan.DrainRow{{Workers: 1, RatePerSecond: 150, Measured: true}, {Workers: 2, Seconds: x(500), RatePerSecond: 560}},
		Instances:  []model.InstanceRow{{Count: 1, RatePerSecond: 150, Saturated: true}, {Count: 2, RatePerSecond: 280}},
		Verification: &plan.Verification{Directory: "a/01", Run: "200 msg/s", Met: true, Bottleneck: hostile, Rows: []plan.Comparison{
			{Name: "sojourn p99", Path: "latency_seconds.sojourn.p99", Predicted: x(0.22), Measured: x(0.2)}, {Name: "recovery", Predicted: x(3)},
		}},
	}
}

func answers() map[string]any {
	return map[string]any{"search": rateAnswer(), "outage": outageAnswer(), "compare": compareAnswer(), "gate": gateAnswer(), "plan": planAnswer()}
}

func TestAnswerPagesKeepTextAsText(t *testing.T) {
	t.Parallel()
	for name, answer := range answers() {
		dir := answerDir(t, answer)
		page := render(t, dir, dir)
		if !strings.Contains(page, "&lt;script&gt;alert(") {
			t.Errorf("%s: the hostile text is missing", name)
		}
		if found := regexp.MustCompile(`<script|NaN|Inf\b|ZgotmplZ|%!|href="[^.#]`).FindString(page); found != "" {
			t.Errorf("%s: the page contains %q", name, found)
		}
	}
}

func TestPlanPage_saysHowTrafficWasRead(t *testing.T) {
	t.Parallel()
	file := &plan.TrafficFile{Name: "<b>.csv", Reading: "3 intervals of <i>", Notes: []string{"it lasts <u>"}}
	for name, fleet := range map[string]*plan.Fleet{"built-in workers": nil, "fleet": {}} {
		answer := plan.New(plan.Request{TrafficFile: file})
		answer.Fleet = fleet
		page := pageOf(t, answer)
		if !strings.Contains(page, "&lt;b&gt;.csv: 3 intervals of &lt;i&gt;.") || !strings.Contains(page, "It lasts &lt;u&gt;.") {
			t.Errorf("%s: %s", name, page)
		}
	}
}

func TestEmptyAnswersHaveAPage(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		`{"command":"plan"}`, `{"command":"search"}`, `{"command":"search","for":"outage","loads":[{},{}]}`, `{"command":"gate","metrics":[{"a":0,"limit":0}]}`,
		`{"command":"compare","comparisons":[{"paired":true,"rows":[{"a":1,"values_a":[1]}]},{}]}`,
		`{"command":"search","rates":[{"rate_per_second":1e308,"goodput_per_second":-1,"sojourn_p99_seconds":1e308,"sojourn_p50_seconds":1e-300}]}`,
	} {
		if page := pageOf(t, json.RawMessage(text)); !strings.Contains(page, `class="verdict`) || strings.Contains(page, "NaN") {
			t.Errorf("%s: %s", text, page)
		}
	}
}

func TestSearchPage(t *testing.T) {
	t.Parallel()
	page := pageOf(t, rateAnswer())
	contains(t, page, ">LIMIT FOUND<", "Concurrency, at 400 msg/s", "--set workers.concurrency=8")
	contains(t, page, ">offered rate (msg/s)<", ">latency (log scale)<", ">handled (msg/s)<", ">knee: 100<", ">sustained: 300<",
		`<circle cx="25%" cy="75%" r="4"><title>p99 at 100: 10.0 ms`, `<circle cx="100%" cy="0%" r="4" class="hollow"><title>p99 at 400: 10.0 s`,
		`<circle cx="100%" cy="20%" r="4" class="hollow"><title>throughput at 400: 320`,
		`href="./a/01/report.html"`, `href="./javascript:a%20%23%22b/report.html"`, "<bdi>removed</bdi>")
	unbounded := rateAnswer()
	unbounded.Missed = nil
	contains(t, pageOf(t, unbounded), ">LOWER BOUND<")
	unbounded.Sustained = 0
	contains(t, pageOf(t, unbounded), ">UNKNOWN<")
	unbounded.Missed = new(100.0)
	contains(t, pageOf(t, unbounded), ">ALL FAILED<")
	unbounded.OwnLimit = true
	contains(t, pageOf(t, unbounded), ">UNKNOWN<")
}

func TestOutagePage(t *testing.T) {
	t.Parallel()
	page := pageOf(t, outageAnswer())
	contains(t, page, ">length of the outage (s)<", ">recovery (s)<", ">survived: 4.00 s<", "not seen", "Retries, at 8.00 s", "longest survived at 100: 4<")
	if strings.Index(page, "./a/01/") > strings.Index(page, "./b/01/") {
		t.Error("the outages are not in ascending order")
	}
}

func TestGatePageDrawsEachChangeAgainstItsLimit(t *testing.T) {
	t.Parallel()
	page := pageOf(t, gateAnswer())
	contains(t, page, `<p class="verdict bad">FAIL</p>`, "change from baseline to candidate (%", "&#43;300.0 % to &#43;500.0 %", "from 0", "<h1><bdi>mine: regression; ", "the bar its 98 % interval", "<bdi>Latency p99</bdi> <small>1.00 s → 5.00 s</small>", `href="./b/01/report.html"`)
	positions := func(pattern string) (found []string) {
		for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(page, -1) {
			found = append(found, match[1])
		}
		return found
	}
	ticks := positions(`<text x="([\d.]+)%"[^>]*>(?:−5|0|&#43;20)<`)
	if limits := positions(`class="limit" x1="([\d.]+)%"`); len(ticks) != 3 || !slices.Equal(limits, []string{ticks[2], ticks[0]}) {
		t.Fatalf("limits at %v, want them at the ticks for +20 %% and -5 %% among %v", limits, ticks)
	}
	if medians := positions(`<circle cx="([\d.]+)%"`); !slices.Equal(medians, []string{"94.59", "50", "98"}) {
		t.Errorf("medians at %v", medians)
	}
	if shaded := positions(`class="shade" x="([\d.]+)%"`); !slices.Equal(shaded, []string{ticks[2], "0"}) {
		t.Errorf("shaded from %v, want more latency and less goodput", shaded)
	}
}

func TestGatePageJudgesNoMetricOfRunsThatCannotBeCompared(t *testing.T) {
	t.Parallel()
	a := gateAnswer()
	a.Checks = []gate.CheckAnswer{{Name: "comparable", Status: gate.Invalid, Reason: "3 pairs are too few"}}
	a.Notes = []string{"comparable (invalid): 3 pairs are too few", "messages.parked (noisy): unknown noise"}
	page := pageOf(t, a)
	contains(t, page, "<b>not judged</b>", "100/s → 100/s", "3 pairs are too few")
	if found := regexp.MustCompile(`>pass<|>fail<|noisy|limit|comparable`).FindString(page); found != "" {
		t.Errorf("the page says %q", found)
	}
}

func TestGatePageDrawsATailWhereItWasJudged(t *testing.T) {
	t.Parallel()
	a := gateAnswer()
	a.Metrics = a.Metrics[:1]
	a.Metrics[0].Judged = new(1.0)
	contains(t, pageOf(t, a), `<circle cx="50%"`)
}

func TestComparePage(t *testing.T) {
	t.Parallel()
	a := compareAnswer()
	contains(t, pageOf(t, a), ">B IS WORSE<", "run of A", "&#43;400.0 %")
	c := &a.Comparisons[0]
	c.Rows[0].Outcome, c.Rows[2].Outcome, c.Paired = "better", "better", false
	contains(t, pageOf(t, a), ">B IS BETTER<", `href="./a/01/report.html"`)
	c.Broken = true
	contains(t, pageOf(t, a), ">GUARANTEE BROKEN<")
}

func TestLinksAreRelativeToThePage(t *testing.T) {
	t.Parallel()
	dir := answerDir(t, gateAnswer())
	contains(t, render(t, dir, filepath.Dir(dir)), `href="./`+filepath.Base(dir)+`/a/01/report.html"`)
}

func TestReadAnswerRefusesOtherFiles(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"", "{", "[]", `{"name":"mine"}`, `{"command":"gate"}` + strings.Repeat(" ", 16<<20)} {
		dir := t.TempDir()
		must.Do(t, os.WriteFile(filepath.Join(dir, report.FileAnswer), []byte(text), 0o600))
		if _, err := report.ReadAnswer(dir); !errors.Is(err, report.ErrNotAnswer) {
			t.Errorf("%.20q: %v", text, err)
		}
	}
}

func TestAnswerMarkdown_keepsTextAsText(t *testing.T) {
	t.Parallel()
	for name, answer := range map[string]any{"search": rateAnswer(), "outage": outageAnswer(), "plan": planAnswer()} {
		text := golden.Written(t, must.Get(report.ReadAnswer(answerDir(t, answer)))(t).Markdown)
		prose := regexp.MustCompile("(?s)```+text\n[^\n]*\n```+\n|</?(details|summary)>").ReplaceAllString(text, "")
		if found := regexp.MustCompile(`<|@|\*\*x|[^\\]\[a|\n#|\n\d|` + "[^\\\\]`").FindString(prose); found != "" || !strings.Contains(text, "&#60;script&#62;") {
			t.Errorf("%s: %q in\n%s", name, found, text)
		}
	}
}

package report_test

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/series"
	"spillway/internal/analysis/sweep"
	"spillway/internal/observe/latency"
	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/report/document"
	"spillway/internal/report/rundoc"
	"spillway/internal/result"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

// persian has a joiner within its word, and a second line.
const persian = "می\u200cخواهم\n👩\u200d🚀"

const hostile = `<script>alert("1")</script>'|` + "`@all`"

// folder creates the directory of a run of the given number of seconds, with one fault. Every text
// in it is hostile.
func folder(tb testing.TB, steps, moreColumns int) string {
	tb.Helper()
	dir := tb.TempDir()
	started := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	x := result.Number
	res := &result.Result{
		Run: result.Run{ID: "=1+1" + hostile, Name: hostile, StartedAt: started, FinishedAt: started.Add(time.Duration(steps) * time.Second),
			Labels: map[string]string{hostile: hostile, "note": persian}, Version: hostile},
		Profile: json.RawMessage(`{"name":"\u003cscript\u003ealert(2)\u003c/script\u003e","load":{"rate":400}}`),
		Faults: []result.Fault{{Kind: "postgres.stop", StartSeconds: 20, EndSeconds: 35, Storm: &result.Storm{Outcome: result.StormRecovered,
			RecoverySeconds: x(7.15), Amplification: x(2.16), BaselinePerSecond: x(400), PeakReturnsPerSecond: x(4125), DebtMax: x(5452)}}},
		Verdict:    result.Fail,
		Findings:   []result.Finding{{Severity: result.Error, Code: "lost", What: hostile}},
		Thresholds: []result.ThresholdOutcome{{Expression: "latency_seconds.sojourn.p99<1s", Observed: x(19.4)}},
		Messages: result.Messages{Offered: 18000, Confirmed: 17990, Shed: 10, Publishes: 17990, Delivered: 38833, Applied: 17899, Refused: 50, Parked: 40, Lost: 1,
			ParkedByReason: map[string]int64{hostile: 40}},
		Errors:     &result.Errors{Handlers: []result.ErrorCount{{Text: hostile + strings.Repeat("long", 100), Class: "transient", Count: 2462}}},
		Rates:      result.Rates{Applied: x(399.5)},
		Latency:    result.Latencies{Sojourn: &result.Latency{Count: 16000, P50: 0.0291, P90: 4, P99: 19.4, P999: 21.4, Max: 21.7}},
		OldestAge:  result.OldestAges{Unsettled: &result.Age{Max: 21.7}},
		RetryStorm: result.Storm{Amplification: x(2.16), DebtMax: x(5452), BaselinePerSecond: x(400), PeakReturnsPerSecond: x(4125), SizePerSecond: x(4125), Outcome: result.StormRecovered},
	}
	addStages(res)
	must.Do(tb, result.Write(dir, res))
	writeSeries(tb, dir, steps, moreColumns)
	writeLatencies(tb, dir, started, steps, max(5, steps/12)) // longer intervals make a smaller log and the same page
	return dir
}

func writeSeries(tb testing.TB, dir string, steps, moreColumns int) {
	tb.Helper()
	var rows bytes.Buffer
	w := must.Get(result.NewSeriesWriter(&rows))(tb)
	random := rand.New(rand.NewPCG(1, 2))
	for i := range steps {
		n := func(mean int64) int64 { return mean + random.Int64N(mean/4) }
		r := result.Row{Elapsed: float64(i+1) + random.Float64()/10, Phase: "load", Offered: 400, Sent: n(400), Confirmed: n(400), Delivered: n(800), Applied: result.Number(float64(n(400))),
			Retried: n(300), ReturnedFromRetry: n(300), Parked: n(4), Acked: n(800), Ready: result.Number(float64(n(3000))), Unacked: result.Number(float64(n(100))),
			RetryDebt: result.Number(float64(n(5000))), InFlight: result.Number(float64(n(20))), OldestWork: result.Number(random.Float64()),
			OldestRetry: result.Number(random.Float64() * 7), OldestUnsettled: result.Number(random.Float64() * 20), BreakerState: []string{"closed", "open"}[i/20%2]}
		must.Do(tb, w.Write(r))
	}
	lines := strings.Split(strings.TrimSpace(rows.String()), "\n")
	for i := range lines {
		for c := range moreColumns {
			if i == 0 {
				lines[i] += fmt.Sprintf(",later_%d", c)
			} else {
				lines[i] += fmt.Sprintf(",%.3f", random.Float64()*1000)
			}
		}
	}
	must.Do(tb, os.WriteFile(filepath.Join(dir, result.FileSeries), []byte(strings.Join(lines, "\n")+"\n"), 0o600))
}

func writeLatencies(tb testing.TB, dir string, started time.Time, steps, each int) {
	tb.Helper()
	set := latency.NewSet()
	logs := must.Get(set.OpenLogs(filepath.Join(dir, result.DirLatency), started))(tb)
	random := rand.New(rand.NewPCG(3, 4))
	for at := each; at <= steps; at += each {
		for range 200 {
			d := time.Duration(random.ExpFloat64() * 3e7)
			set.Sojourn.Record(3 * d)
			set.SojournUncorrected.Record(2 * d)
			set.Acceptance.Record(d)
		}
		must.Do(tb, logs.Rotate(time.Duration(at)*time.Second))
	}
	must.Do(tb, logs.Close(time.Duration(steps)*time.Second))
}

func open(tb testing.TB, dir string) *rundoc.Run {
	tb.Helper()
	return must.Get(rundoc.OpenForPage(dir))(tb)
}

func written(tb testing.TB, write func(io.Writer, ...*rundoc.Run) error, runs ...*rundoc.Run) string {
	tb.Helper()
	return golden.Written(tb, func(w io.Writer) error { return write(w, runs...) })
}

var ownTags = strings.NewReplacer("<details><summary>", "", "</summary>", "", "</details>", "")

func TestHostileTextsAreTextInEveryFormat(t *testing.T) {
	t.Parallel()
	run := open(t, folder(t, 10, 0))
	for name, page := range map[string]string{"one run": written(t, rundoc.HTML, run), "two runs": written(t, rundoc.HTML, run, run)} {
		if strings.Contains(page, "<script>alert") || !strings.Contains(page, "&lt;script&gt;alert(&#34;1&#34;)") {
			t.Errorf("HTML of %s: the script is not text", name)
		}
	}
	if md := document.Markdown(rundoc.Document(run, run)) + document.Markdown(rundoc.Document(run)); strings.ContainsAny(ownTags.Replace(md), "<@") || strings.Contains(md, "'|") {
		t.Errorf("markdown holds markup:\n%s", md)
	}
	rows := must.Get(csv.NewReader(strings.NewReader(written(t, report.CSV, run, run))).ReadAll())(t)
	if got := rows[0][1]; !strings.HasPrefix(got, "'=1+1") {
		t.Errorf("a spreadsheet would reckon with %q", got)
	}
}

var link = regexp.MustCompile(`href="#([^"]+)"`)

func TestEveryFigureLeadsToItsDefinition(t *testing.T) {
	t.Parallel()
	page := written(t, rundoc.HTML, open(t, folder(t, 10, 0)))
	links := link.FindAllStringSubmatch(page, -1)
	for _, l := range links {
		if !strings.Contains(page, ` id="`+l[1]+`"`) {
			t.Errorf("nothing has the id %q", l[1])
		}
	}
	if len(links) < 20 {
		t.Errorf("%d links, want one for each figure", len(links))
	}
	if strings.Count(page, ` href="`) != len(links) {
		t.Error("a link to another page of the documentation leads nowhere from a report")
	}
}

func TestARunWithoutFaultsHasNoEmptyChart(t *testing.T) {
	t.Parallel()
	if page := written(t, rundoc.HTML, open(t, folder(t, 10, 0))); strings.Contains(page, "Other series") {
		t.Error("every column of this build has its place, yet there is a chart of other series")
	}
}

func TestCSVHasTheNumbersOfTheResult(t *testing.T) {
	t.Parallel()
	table := written(t, report.CSV, open(t, folder(t, 10, 0)))
	for _, want := range []string{"\nmessages.applied,17899\n", "\nlatency_seconds.sojourn.p99,19.4\n", "\nretry_storm.peak_returns_per_second,4125\n"} {
		if !strings.Contains(table, want) {
			t.Errorf("lacks %q", want)
		}
	}
}

func TestARunWithoutSeriesAndADamagedOneStillHaveAReport(t *testing.T) {
	t.Parallel()
	dir := folder(t, 10, 0)
	must.Do(t, os.WriteFile(filepath.Join(dir, result.DirLatency, "sojourn.hlog"), []byte("0.1,1.0,2.0,HISTFnonsense\n"), 0o600))
	must.Do(t, os.Remove(filepath.Join(dir, result.FileSeries)))
	page := written(t, rundoc.HTML, open(t, dir))
	for _, want := range []string{"Read latency log sojourn", "17,899"} {
		if !strings.Contains(page, want) {
			t.Errorf("lacks %q", want)
		}
	}
}

// Limits for the report of a one-hour run with 40 series. It takes a second on an idle machine.
// Tests share the machine and use the race detector, so the benchmark below checks that limit.
const (
	hour     = 3600
	maxBytes = 1_000_000
)

func TestTheReportOfAnHourIsUnderAMegabyte(t *testing.T) {
	t.Parallel()
	dir := folder(t, hour, 40-len(result.SeriesColumns()))
	must.Do(t, rundoc.Save(dir, ""))
	info, err := os.Stat(filepath.Join(dir, result.FileReport))
	if err != nil || info.Size() >= maxBytes {
		t.Errorf("%d bytes and %v, want fewer than %d", info.Size(), err, maxBytes)
	}
	t.Logf("%d bytes", info.Size())
}

func BenchmarkReportOfAnHour(b *testing.B) {
	dir := folder(b, hour, 40-len(result.SeriesColumns()))
	writeLatencies(b, dir, time.Now(), hour, 5)
	for b.Loop() {
		must.Do(b, rundoc.Save(dir, ""))
	}
	if each := b.Elapsed() / time.Duration(b.N); each >= time.Second {
		b.Errorf("a report took %v, want less than a second", each)
	}
}

// sweepPage writes the page of a sweep whose texts are hostile: two values by three, one of the
// cells with a broken guarantee.
func sweepPage(t *testing.T) string {
	t.Helper()
	axes := []profile.Axis{{Key: "workers.prefetch", Values: []string{"1", "16", "256"}}, {Key: "effect.url", Values: []string{hostile, "http://127.0.0.1"}}}
	cells := must.Get(sweep.Cells(axes, 0, 1))(t)
	runs := make([][]*result.Result, len(cells))
	for i := range cells {
		goodput, sojourn := 500.0, 0.02*float64(1+i*i)
		r := &result.Result{Verdict: result.Pass, Rates: result.Rates{Applied: &goodput}, Latency: result.Latencies{Sojourn: &result.Latency{Count: 9, P99: sojourn}}}
		r.Bottleneck = &result.Bottleneck{Name: result.BottleneckPrefetch}
		if i == 2 {
			r.Verdict, r.Run.ExitCode, r.Findings = result.Fail, 4, []result.Finding{{Severity: result.Error, What: hostile}}
		}
		runs[i] = []*result.Result{r}
	}
	r := sweep.NewReport(hostile, axes, 1, cells, runs, nil)
	r.Dir, r.Next = t.TempDir(), []series.Next{{Why: "Confirm it:", Command: hostile}}
	first := filepath.Join(r.Dir, r.Rows[0].Dir, "01")
	must.Do(t, os.MkdirAll(first, 0o755))
	must.Do(t, os.WriteFile(filepath.Join(first, result.FileReport), nil, 0o600))
	return golden.Written(t, func(w io.Writer) error { return must.Get(report.AnswerOf(r, r.Dir))(t).HTML(w, r.Dir) })
}

func TestSweepPageLinksToRuns(t *testing.T) {
	t.Parallel()
	contains(t, sweepPage(t), `<a href="./cells/01/01/report.html">1</a>`, "Confirm it")
}

func TestThePageOfASweepEscapesWhatComesFromOutside(t *testing.T) {
	t.Parallel()
	page := sweepPage(t)
	if strings.Contains(page, "<script") || !strings.Contains(page, "&lt;script&gt;alert(") {
		t.Error("a hostile text is there as it was")
	}
}

// addStages adds a bottleneck, stages (one of them null) and hostile texts to a result.
func addStages(r *result.Result) {
	x := result.Number
	r.Bottleneck = &result.Bottleneck{Name: "prefetch", Evidence: "Handlers are idle. " + hostile, Advice: "Try more.", Set: []string{"workers.prefetch=20"}}
	r.Stages = &result.Stages{Messages: 1200, Total: x(2), BeforePublish: x(0), Broker: x(0.001), Ready: x(1.5), Handler: x(0.499)}
	r.Utilization = &result.Utilization{Handlers: x(0.19), Prefetch: x(1), ReadyMean: x(2400), Unknown: []string{hostile},
		DatabaseWaits: []result.DatabaseWait{{Type: "Lock", Event: "transactionid", Sessions: 3.5}, {Type: "CPU", Sessions: 0.25}}}
}

func contains(t *testing.T, text string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(text, want) {
			t.Errorf("missing %q", want)
		}
	}
}

func TestPageDrawsStagesAndOutcomes(t *testing.T) {
	t.Parallel()
	contains(t, written(t, rundoc.HTML, open(t, folder(t, 10, 0))), `class="stage-ready" style="flex-grow: 75"`, ">--set workers.prefetch=20</pre>",
		`aria-label="18,000 messages offered, 17,899 applied to the database, 50 refused by the business, 40 parked, 1 lost, 10 not accepted by the broker"`)
}

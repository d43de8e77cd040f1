//go:build servers

package e2e

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/sweep"
	"spillway/internal/observe/livefeed"
	"spillway/internal/report/document"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

// retrying is a load with retries and without a fault. Its storm is counted in bins of a millisecond, so
// a place that showed the unsmoothed size would be off by far.
var retrying = set("load.rate=200", "load.duration=2s", "load.warmup=0s", "thresholds=[]", "workers.fail.transient=0.2", "topology.time_scale=0.001")

// TestFourMeasuresAgree compares every place that shows the four measures with result.json.
func TestFourMeasuresAgree(t *testing.T) {
	t.Parallel()
	t.Run("of a run", func(t *testing.T) {
		t.Parallel()
		receiver := startReceiver(t, "", t.TempDir(), receiverFlag)
		dir := filepath.Join(t.TempDir(), "out")
		args := []string{"run", "steady", "--ui", "-o", dir, "--label", "commit=abc", "--remote-write", receiver.address}
		p := start(t, call{args: slices.Concat(args, retrying, set("load.duration="+endless), busy), env: append(sharedServers(t).env(), "CI="), brief: true})
		p.await(livePage)
		events, err := http.Get(livePage.FindStringSubmatch(p.out.String())[1] + "events")
		must.Do(t, err)
		defer events.Body.Close()
		p.awaitMetric("spillway_confirm_latency_seconds_count", "", 400)
		p.signal(syscall.SIGINT) // only now, since the page closes with the run
		page := readLivePage(t, events.Body)
		r := readRun(t, p.wait(), dir, result.ExitInterrupted)
		if s := r.RetryStorm; number(s.SmoothedPerSecond) <= 0 || number(s.SmoothedPerSecond) >= number(s.SizePerSecond) {
			t.Fatalf("the storm is %v smoothed and %v unsmoothed, so the test cannot tell them apart", number(s.SmoothedPerSecond), number(s.SizePerSecond))
		}
		checkSeriesAndScreen(t, r)
		checkReports(t, r)
		checkPage(t, r)
		page.check(t, r)
		receiver.checkFinalValues(t, r)
	})
	t.Run("of several runs", func(t *testing.T) {
		t.Parallel()
		checkComparisons(t)
	})
}

func checkSeriesAndScreen(t *testing.T, r run) {
	t.Helper()
	rows := series(t, r)
	for column, want := range map[string]*float64{
		"storm_smoothed_per_second": r.RetryStorm.SmoothedPerSecond,
		"storm_returns_per_second":  r.RetryStorm.SizePerSecond,
	} {
		if got := columnMax(rows, column); math.Abs(got-number(want)) > 1e-5 {
			t.Errorf("%s reaches %v in series.csv, and result.json has %v", column, got, number(want))
		}
	}
	if got, l := columnMax(rows, "confirm_p99_seconds"), r.Latency.Confirm; got < l.Min || got > l.Max+1e-6 {
		t.Errorf("highest confirm p99 in series.csv is %v, want one within %+v", got, l)
	}
	if got, l := columnMax(rows, "sojourn_p99_seconds"), r.Latency.Sojourn; got < l.Min || got > l.Max*1.01 { // a bucket's upper bound
		t.Errorf("highest sojourn p99 in series.csv is %v, want one within %+v", got, l)
	}

	_, screen, _ := strings.Cut(r.stdout, "\n\nINTERRUPTED  ")
	report := filepath.Join(r.dir, result.FileReport)
	wants := []string{"accounted for", report}
	for _, m := range result.Measures() {
		wants = append(wants, strings.Replace(m.Text(r.Result), "messages/s", "msg/s", 1))
	}
	if strings.Count(screen, "\n") > document.ScreenLines {
		t.Errorf("the answer does not fit a screen:\n%s", screen)
	}
	for _, want := range wants {
		if !strings.Contains(screen, want) || want == result.NotMeasured {
			t.Errorf("the answer lacks %q, or it is no number:\n%s", want, screen)
		}
	}
	if e := r.Errors.Handlers; len(e) != 1 || e[0].Class != "transient" || e[0].Count != r.Messages.RetriesScheduled || e[0].Text == "" {
		t.Errorf("errors = %+v, want one transient error, %d times", e, r.Messages.RetriesScheduled)
	}
}

// checkReports looks for each measure behind its name in the full text, the Markdown and the index.
func checkReports(t *testing.T, r run) {
	t.Helper()
	for _, args := range [][]string{{r.dir}, {r.dir, "--format", "markdown"}, {filepath.Dir(r.dir), "--format", "html"}} {
		text := spillway(t, call{args: append([]string{"report"}, args...)}).stdout
		for _, m := range result.Measures() {
			if !figurePattern(m, r).MatchString(text) {
				t.Errorf("report %s lacks %s %s", args, m.Name, m.Text(r.Result))
			}
		}
	}
}

// figurePattern matches a measure's value behind its name, or behind the shorter label that text has.
func figurePattern(m result.Measure, r run) *regexp.Regexp {
	labels := map[string]string{
		result.OldestAgeName: "Oldest age", result.ConfirmLatencyName: "Confirms", result.RetryStormName: "Retry storm", result.InboxThroughputName: "Throughput",
	}
	value := strings.Replace(regexp.QuoteMeta(m.Text(r.Result)), "messages/s", "(messages|msg)/s", 1)
	return regexp.MustCompile(`(?i)(` + m.Name + `|` + labels[m.Name] + `)[ |:*]+(` + m.Statistic + ` )?` + value)
}

// liveRecord is what a browser has received when the run is over.
type liveRecord struct {
	State struct {
		Measures []result.Measure
		End      struct{ Result *result.Result }
	}
	From  int
	Steps []livefeed.Step
}

func readLivePage(t *testing.T, events io.Reader) (record liveRecord) {
	t.Helper()
	lines := bufio.NewScanner(events)
	lines.Buffer(nil, 1<<24)
	for lines.Scan() {
		if data, found := strings.CutPrefix(lines.Text(), "data: "); found {
			var update liveRecord
			must.Do(t, json.Unmarshal([]byte(data), &update))
			if len(update.Steps) > 0 {
				record.Steps = append(record.Steps[:update.From], update.Steps...)
			}
			if update.State.End.Result != nil {
				record.State = update.State
			}
		}
	}
	return record
}

// check compares the final tiles, and the peaks of the charts, with result.json.
func (l liveRecord) check(t *testing.T, r run) {
	t.Helper()
	if len(l.State.Measures) != len(result.Measures()) {
		t.Fatalf("the live page ended with the measures %v", l.State.Measures)
	}
	peaks := map[string]float64{}
	for _, step := range l.Steps {
		peaks[result.OldestAgeName] = max(peaks[result.OldestAgeName], step.Oldest.Unsettled)
		peaks[result.RetryStormName] = max(peaks[result.RetryStormName], number(step.StormReturns))
	}
	for i, m := range result.Measures() {
		want, _ := m.Value(r.Result)
		if got, _, _ := l.State.End.Result.Lookup(l.State.Measures[i].Path); got != want {
			t.Errorf("the live page's tile %s is %v, want %v", m.Name, got, want)
		}
		if isPeak(m) && math.Abs(peaks[m.Name]-want) > seriesPrecision {
			t.Errorf("the live page's chart %s reaches %v, want %v", m.Name, peaks[m.Name], want)
		}
	}
}

// checkComparisons requires the medians of a cell's runs from sweep, compare and gate.
func checkComparisons(t *testing.T) {
	t.Helper()
	dir := t.TempDir()
	args := []string{"sweep", "steady", "--vary", "workers.prefetch=100,200", "--repeat", "1", "--pairs", "1", "--json", "-o", dir}
	end := spillway(t, call{args: slices.Concat(args, retrying, busy), env: sharedServers(t).env()})
	report, err := sweep.Read([]byte(end.stdout))
	if err != nil || report.Choice == nil {
		t.Fatalf("%v\n%s", err, end.output())
	}
	runs := copyRuns(t, filepath.Join(dir, "best"), filepath.Join(dir, sweep.CellDir(report.Choice.Best)), filepath.Join(dir, "final", "*", compare.A))
	copyRuns(t, filepath.Join(dir, "other"), filepath.Join(dir, sweep.CellDir(1-report.Choice.Best)), filepath.Join(dir, "final", "*", compare.B))

	var compared compare.Answer
	must.Do(t, json.Unmarshal([]byte(spillway(t, call{args: []string{"compare", "best", "other", "--json"}, dir: dir}).stdout), &compared))
	var gated struct{ Metrics []compare.RowSummary }
	must.Do(t, json.Unmarshal([]byte(spillway(t, call{args: []string{"gate", "--against", "best", "--results", "other", "--json"}, dir: dir}).stdout), &gated))
	sideA := func(rows []compare.RowSummary, m result.Measure) *float64 {
		if i := slices.IndexFunc(rows, func(row compare.RowSummary) bool { return row.Metric == m.Path }); i >= 0 {
			return rows[i].A
		}
		return nil
	}
	for i, m := range result.Measures() {
		shown := map[string]*float64{"sweep": report.Rows[report.Choice.Best].Measures[i], "compare": sideA(compared.Comparisons[0].Measures, m)}
		if isPeak(m) { // the other two are not among the gate's defaults
			shown["gate"] = sideA(gated.Metrics, m)
		}
		want := medianMeasure(m, runs)
		for place, got := range shown {
			if got == nil || math.Abs(*got-want) > seriesPrecision {
				t.Errorf("%s shows %s as %v, want %v", place, m.Name, result.OrZero(got), want)
			}
		}
	}
}

// copyRuns copies the runs in the directories that match the patterns into one directory, and returns them.
func copyRuns(t *testing.T, to string, patterns ...string) (runs []*result.Result) {
	t.Helper()
	for _, pattern := range patterns {
		for _, file := range must.Get(filepath.Glob(filepath.Join(pattern, "*", result.FileResult)))(t) {
			runs = append(runs, must.Get(upgrade.ReadResult(file))(t))
			must.Do(t, os.CopyFS(filepath.Join(to, fmt.Sprintf("%02d", len(runs))), os.DirFS(filepath.Dir(file))))
		}
	}
	return runs
}

func medianMeasure(m result.Measure, runs []*result.Result) float64 {
	values := make([]float64, len(runs))
	for i, r := range runs {
		values[i], _ = m.Value(r)
	}
	slices.Sort(values)
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}

func columnMax(rows []map[string]string, column string) (highest float64) {
	for _, row := range rows {
		if x, err := strconv.ParseFloat(row[column], 64); err == nil {
			highest = max(highest, x)
		}
	}
	return highest
}

//go:build servers

package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/testutil/must"
)

// startServices starts two runs of a service that loses messages, and returns the function that waits
// for them. On the wire, the service also applies replayed messages twice, and retries none. From
// outside, duplicates are not checked. Their load of 1 s falls between two samples of remote write.
func startServices(t *testing.T, env []string) (wait func() []run) {
	t.Helper()
	begin := func(commit, defects string, sets ...string) func() run {
		dir := filepath.Join(t.TempDir(), "out")
		p := start(t, call{env: env, args: slices.Concat(
			[]string{"run", filepath.Join(suite.repository, defectiveService, "spillway.yaml"), "-o", dir, "--label", "commit=" + commit}, busy,
			[]string{"--remote-write-interval", "5s"},
			set("service.command=["+must.Get(defectiveBinary())(t)+", "+defects+"]", awaitLoss), set(sets...))})
		return func() run { return readRun(t, p.wait(), dir, 4) }
	}
	onWire := begin("wire", "swallows=118, doubles", "publish.replay={share: 0.2, after: 200ms}")
	fromOutside := begin("outside", "swallows=10", "service.observe=outside", "service.done.effects=")
	return func() []run {
		wire, outside := onWire(), fromOutside()
		if m, size := wire.Messages, number(wire.RetryStorm.SizePerSecond); m.Lost != 2 || m.DuplicateEffects == 0 || m.RetriesScheduled != 0 || size != 0 {
			t.Errorf("on the wire: storm size %v, %+v; want 2 lost, duplicate effects, and neither retries nor a storm", size, m)
		}
		if outside.Messages.Lost != 2 || outside.Known("messages.duplicate_effects") {
			t.Errorf("from outside: %+v; want 2 lost, and unknown duplicate effects", outside.Messages)
		}
		if wire.Service.MemoryPeakBytes == nil || outside.Service.MemoryPeakBytes == nil {
			t.Errorf("a service has no peak memory: on the wire %+v, from outside %+v", wire.Service, outside.Service)
		}
		return []run{wire, outside}
	}
}

// seriesPrecision is that of the numbers in series.csv.
const seriesPrecision = 1e-6

// isPeak reports whether a measure is the maximum of its chart.
func isPeak(m result.Measure) bool {
	return m.Name == result.OldestAgeName || m.Name == result.RetryStormName
}

var (
	pageData   = regexp.MustCompile(`(?s)<script type="application/json"[^>]*>(.*?)</script>`)
	tagsOrGaps = regexp.MustCompile(`(<[^>]*>|\s)+`)
)

// checkPage compares the tiles and charts of report.html, and the peaks of series.csv, with result.json.
func checkPage(t *testing.T, r run) {
	t.Helper()
	page := must.Get(os.ReadFile(filepath.Join(r.dir, result.FileReport)))(t)
	text := string(tagsOrGaps.ReplaceAll(page, []byte(" ")))
	var data struct {
		Charts []struct {
			Title string
			Data  [][]float64 // the times, then each line
		}
	}
	must.Do(t, json.Unmarshal(pageData.FindSubmatch(page)[1], &data))
	highest := map[string][]float64{} // of each chart's first line
	for _, c := range data.Charts {
		highest[c.Title] = []float64{slices.Max(c.Data[1])}
	}
	for _, m := range result.Measures() {
		if tile := figurePattern(m, r); !tile.MatchString(text) {
			t.Errorf("run %s: the page has no tile %q", r.Run.Labels["commit"], tile)
		}
		fourDigits := func(got, want float64) bool { return math.Abs(got-want) <= 0.0005*want+seriesPrecision }
		if got, want := highest[m.Name], knownValue(t, r, m.Path); isPeak(m) && !slices.EqualFunc(got, want, fourDigits) {
			t.Errorf("run %s: the page's chart %s reaches %v, want %v", r.Run.Labels["commit"], m.Name, got, want)
		}
	}
	for _, path := range result.ResourcePaths() {
		if row := result.NameOf(path) + " " + describe.ValueAt(r.Result, path); strings.Contains(text, row) != (r.Service != nil) {
			t.Errorf("run %s: the page must have the row %q only for a service", r.Run.Labels["commit"], row)
		}
	}
	for _, place := range []string{"work", "parking", "unsettled"} {
		got, want := slices.Max(columnValues(t, r, "oldest_"+place+"_seconds")), knownValue(t, r, "oldest_age_seconds."+place+".max")
		if len(want) != 1 || math.Abs(got-want[0]) > seriesPrecision {
			t.Errorf("run %s: the %s age reaches %v in the series, want %v", r.Run.Labels["commit"], place, got, want)
		}
	}
}

// runOnBoards is one of several runs, as the dashboards show it in one range.
type runOnBoards struct {
	prometheus
	t                    *testing.T
	overview, sideBySide board
	in                   dashboardRange
	run                  run
	all                  []run
}

// checkFinalValues compares the tiles, the table of runs, the trend and the charts with result.json.
// Each run has a commit of its own, and the last one ended last.
func (p prometheus) checkFinalValues(t *testing.T, runs ...run) {
	t.Helper()
	all := boards(t)
	for _, in := range dashboardRanges {
		for _, r := range runs {
			b := runOnBoards{p, t, all["Run overview"], all["Runs side by side"], in, r, runs}
			b.checkTilesAndTable()
			b.checkBackpressure()
			b.checkCharts()
		}
	}
}

// check compares one number of each line with the wanted values.
func (b runOnBoards) check(where string, lines []line, of func(line) float64, want []float64) {
	b.t.Helper()
	b.checkWithin(0, where, lines, of, want)
}

func (b runOnBoards) checkWithin(tolerance float64, where string, lines []line, of func(line) float64, want []float64) {
	b.t.Helper()
	var got []float64
	for _, l := range lines {
		got = append(got, of(l))
	}
	if !slices.EqualFunc(got, want, func(x, y float64) bool { return math.Abs(x-y) <= tolerance }) {
		b.t.Errorf("run %s, range %v: %s is %v, want %v", b.run.Run.Labels["commit"], b.in.length, where, got, want)
	}
}

func (b runOnBoards) query(on board, title string, i int) []line {
	return b.queryPanel(b.t, on.panel(b.t, title), i, b.in, b.run)
}

func (b runOnBoards) checkTilesAndTable() {
	t, table := b.t, b.sideBySide.panel(b.t, "Runs")
	row, column := b.query(b.sideBySide, "Runs", 0), 0
	nextCell := func(title string, want []float64) {
		// Grafana merges cells into one row only if their labels are equal.
		cell := slices.DeleteFunc(b.queryPanel(t, table, column, b.in, b.all...), func(l line) bool { return len(row) != 1 || !maps.Equal(l.labels, row[0].labels) })
		b.check("the table's "+title, cell, line.last, want)
		column++
	}
	tileAndCell := func(title string, want []float64) {
		b.check("the tile "+title, b.query(b.overview, title, 0), line.last, want)
		nextCell(title, want)
	}
	scale, _ := b.run.TimeScale()
	b.check("the tile Time scale", b.query(b.overview, "Time scale", 0), line.last, []float64{scale})
	tileAndCell("Verdict", []float64{verdictValue(b.run.Result)})
	for _, m := range result.Measures() {
		want := knownValue(t, b.run, m.Path)
		tileAndCell(m.Name, want)
		if m.Name == result.OldestAgeName {
			b.check("the tile's production time", b.query(b.overview, m.Name, 1), line.last, valueIfKnown(b.run.Production().OldestAge))
			nextCell("production time", valueIfKnown(b.run.Production().OldestAge))
		}
		if b.run.Interrupted() || b.run.Verdict == result.Invalid { // the trend leaves it out
			want = nil
		}
		bars := b.queryPanel(t, b.sideBySide.panel(t, m.Name+" by commit"), 0, b.in, b.all...)
		b.check("the trend of "+m.Name, slices.DeleteFunc(bars, func(l line) bool {
			return l.labels["label_commit"] != b.run.Run.Labels["commit"]
		}), line.last, want)
	}
	tileAndCell("Lost", knownValue(t, b.run, "messages.lost"))
	tileAndCell("Duplicate effects", knownValue(t, b.run, "messages.duplicate_effects"))
	tileAndCell("Missing effects", knownValue(t, b.run, "messages.missing_effects"))
	nextCell("Valid parked", knownValue(t, b.run, "messages.parked_valid"))
	for _, path := range result.ResourcePaths() {
		tileAndCell(result.NameOf(path), knownValue(t, b.run, path))
	}
	for title, path := range map[string]string{
		"Parked": "messages.parked", "Acceptance p99, entire run": "latency_seconds.acceptance.p99", "Amplification": "retry_storm.amplification",
	} {
		b.check("the tile "+title, b.query(b.overview, title, 0), line.last, knownValue(t, b.run, path))
	}
}

// checkBackpressure compares the tiles with the figures of the terminal's line.
func (b runOnBoards) checkBackpressure() {
	want := b.run.Backpressure()
	for title, values := range map[string][]float64{
		"Nacked": {float64(want.Nacked)}, "Blocked": valueIfKnown(want.Blocked), "Blocked for": valueIfKnown(want.BlockedSeconds),
		"Held back": valueIfKnown(want.HeldBack), "Shed": {float64(want.Shed)},
		"Longest wait to be accepted": knownValue(b.t, b.run, "latency_seconds.acceptance.max"),
	} {
		b.check("the tile "+title, b.query(b.overview, title, 0), line.last, values)
	}
	if want.Nacked > 0 {
		b.check("the publishes beside the nacks", b.query(b.overview, "Nacked", 1), line.last, []float64{float64(want.Publishes)})
	}
}

// verdictValue returns the number by which the dashboards choose the text of a verdict.
func verdictValue(r *result.Result) float64 {
	value := 1 + slices.Index([]result.Verdict{result.Pass, result.Fail, result.Invalid}, r.Verdict)
	for bit, applies := range []bool{r.FellBehind(), describe.Noise(r) != "", r.Interrupted(), len(r.Checks.Unchecked()) > 0, result.OrZero(r.Messages.ParkedValid) > 0} {
		if applies {
			value += 10 << bit
		}
	}
	return float64(value)
}

func valueIfKnown[T int64 | float64](value *T) []float64 {
	if value == nil {
		return nil
	}
	return []float64{float64(*value)}
}

func (b runOnBoards) checkCharts() {
	t, highest := b.t, func(l line) float64 { return slices.Max(l.values) }
	perRun := map[string]string{result.OldestAgeName: "Oldest unsettled message", result.RetryStormName: "Retry returns"}
	for _, m := range result.Measures() {
		title, want := m.Name+" over time", knownValue(t, b.run, m.Path)
		b.check("the dashed line of "+title, b.query(b.overview, title, len(b.overview.panel(t, title).Targets)-1), highest, want)
		if isPeak(m) && !b.scrapeTimedOut() {
			b.checkWithin(seriesPrecision, "the peak of "+title, joined(b.query(b.overview, title, 0)), highest, want)
			b.checkWithin(seriesPrecision, "the peak of "+perRun[m.Name], b.query(b.sideBySide, perRun[m.Name], 0), highest, want)
		}
	}
	for title, path := range map[string]string{
		"Confirm p99": "latency_seconds.confirm.p99", "Acceptance p99": "latency_seconds.acceptance.p99", "Latency p99": "latency_seconds.sojourn.p99",
		"Amplification": "retry_storm.amplification",
	} {
		b.check("the end of "+title, b.query(b.sideBySide, title, 0), line.last, knownValue(t, b.run, path))
	}
}

// checkSparseSamples requires rates and percentiles of a run whose samples are further apart than
// the windows of the queries.
func (p prometheus) checkSparseSamples(t *testing.T, r run) {
	t.Helper()
	overview := boards(t)["Run overview"]
	for _, in := range dashboardRanges {
		names := []string{result.InboxThroughputName, result.ConfirmLatencyName}
		if in.step > 5*time.Second && !r.Run.StartedAt.Truncate(in.step).Equal(r.Run.FinishedAt.Truncate(in.step)) {
			names = names[:1] // the percentile of a long step lacks what happened between its first sample and the previous step's last
		}
		for _, name := range names {
			if got := joined(p.queryPanel(t, overview.panel(t, name+" over time"), 0, in, r)); len(got) == 0 || slices.Max(got[0].values) <= 0 {
				t.Errorf("range %v: the chart of %s has no value above 0: %v", in.length, name, got)
			}
		}
	}
}

// joined returns the values of all lines as one line, or nothing if there are none.
func joined(lines []line) []line {
	var all line
	for _, l := range lines {
		all.values = append(all.values, l.values...)
	}
	return numbers([]line{all})
}

// scrapeTimedOut reports whether a busy machine made Prometheus give up a scrape during the run, and
// with it the peaks that it had.
func (b runOnBoards) scrapeTimedOut() bool {
	end := b.run.Run.FinishedAt.Add(lastScrape)
	query := fmt.Sprintf(`max_over_time(scrape_duration_seconds{job="spillway"}[%ds]) >= 1`, end.Sub(b.run.Run.StartedAt)/time.Second+1)
	return len(b.at(b.t, query, end)) > 0
}

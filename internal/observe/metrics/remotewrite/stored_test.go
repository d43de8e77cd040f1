package remotewrite

import (
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"spillway/internal/observe/latency"
	"spillway/internal/observe/ledger"
	"spillway/internal/observe/metrics"
	"spillway/internal/observe/storm"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

const table = `elapsed_seconds,phase,offered,applied,ready,fault,oldest_retry_seconds,status_2xx,status_3xx,status_5xx,status_other
1,load,10,,5,,,9,1,0,0
2,load,20,,,postgres.stop+workers.fail,,14,0,2,4
3,drain,0,,0,,,0,0,0,0
`

// storedRun starts at 1000 s in Unix time. Its clock starts 2 s later, and it confirms 4 messages
// in the next 2 s.
func storedRun(t *testing.T, series string) *result.Result {
	t.Helper()
	res := &result.Result{Dir: t.TempDir(), Verdict: result.Pass, Run: result.Run{
		ID: "r", Name: "p", StartedAt: time.Unix(1000, 0), FinishedAt: time.Unix(1006, 0),
	}}
	must.Do(t, os.WriteFile(filepath.Join(res.Dir, result.FileSeries), []byte(series), 0o644))
	set := latency.NewSet()
	logs := must.Get(set.OpenLogs(filepath.Join(res.Dir, result.DirLatency), time.Unix(1002, 0)))(t)
	for range 4 {
		set.Confirm.Record(3 * time.Millisecond)
	}
	must.Do(t, logs.Rotate(2*time.Second))
	must.Do(t, logs.Close(3*time.Second))
	return res
}

func load(t *testing.T, res *result.Result) *Run {
	t.Helper()
	return must.Get(Load(res))(t)
}

func TestStoredSamples(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	must.Do(t, WriteOpenMetrics(&out, load(t, storedRun(t, table))))
	got := map[string]string{} // "value@second" by series
	short := strings.NewReplacer(`spillway_`, "", `broker="rabbitmq",`, "", `profile="p",`, "", `run_id="r"`, "", `.0001`, "")
	for line := range strings.Lines(short.Replace(strings.TrimSuffix(out.String(), "# EOF\n"))) {
		f := strings.Fields(line)
		got[f[0]] = strings.TrimSpace(got[f[0]] + " " + f[1] + "@" + strings.TrimPrefix(f[2], "100"))
	}
	for series, want := range map[string]string{
		`arrivals_total{}`:                             "0@2 10@3 30@4 30@5",
		`queue_ready_messages{queue="work",}`:          "5@3 0@5",
		`handled_total{result="applied",}`:             "",
		`oldest_age_seconds{place="retry",}`:           "",
		`phase{phase="drain",}`:                        "0@3 0@4 1@5",
		`fault_active{kind="workers.fail",}`:           "0@3 1@4 0@5",
		`confirm_latency_seconds_bucket{le="0.0025",}`: "0@2 0@3 0@4 0@5 0@6",
		`confirm_latency_seconds_bucket{le="0.005",}`:  "0@2 2@3 4@4 4@5 4@6",
		`confirm_latency_seconds_count{}`:              "0@2 2@3 4@4 4@5 4@6",
		`sojourn_seconds_count{}`:                      "",
		`responses_total{class="accepted",}`:           "0@2 9@3 23@4 23@5",
		`responses_total{class="unknown",}`:            "0@2 1@3 7@4 7@5",
		`run_info{}`:                                   "1@2 1@3 1@4 1@5 1@6",
		`verdict{,verdict="pass"}`:                     "1@6",
	} {
		if got[series] != want {
			t.Errorf("%s: got %q, want %q", series, got[series], want)
		}
	}
}

func TestEmptyCellAndEndOfRunAreStale(t *testing.T) {
	t.Parallel()
	var markers []int64
	for s := range load(t, storedRun(t, table)).samples() {
		if math.Float64bits(s.value) == staleBits && (s.series.name == "spillway_queue_ready_messages" || s.series.name == "spillway_run_info") {
			markers = append(markers, s.at)
		}
	}
	if want := []int64{1004_000, 1006_000, 1006_001}; !slices.Equal(markers, want) {
		t.Errorf("stale at %v, want %v", markers, want)
	}
}

func TestThinnedRunKeepsPeaksTotalsAndFinalValues(t *testing.T) {
	t.Parallel()
	const series = "elapsed_seconds,offered,ready,oldest_unsettled_seconds\n1,10,1,2\n2,10,9,7\n3,10,3,\n4,10,8,1\n5,10,5,0.5\n"
	got := map[string]string{}
	for s := range load(t, storedRun(t, series)).thinned(3 * time.Second).samples() {
		if !math.IsNaN(s.value) && s.value != 0 {
			got[s.series.name] += fmt.Sprintf("%v@%d ", s.value, s.at/1000-1002)
		}
	}
	for name, want := range map[string]string{
		"arrivals_total": "30@3 50@5 ", "queue_ready_messages": "3@3 5@5 ", "oldest_age_seconds": "7@3 1@5 ", "verdict": "1@5 ",
	} {
		if got := got["spillway_"+name]; got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestBatchesSplitNoTimestamp(t *testing.T) {
	t.Parallel()
	var samples []Sample
	for _, at := range []int64{1, 1, 2, 3, 3, 4, 4, 4, 4, 4, 5} {
		samples = append(samples, Sample{at: at})
	}
	var sizes []int
	for batch := range batches(slices.Values(samples), 4) {
		sizes = append(sizes, len(batch))
	}
	if want := []int{3, 2, 5, 1}; !slices.Equal(sizes, want) {
		t.Errorf("batches of %v, want %v", sizes, want)
	}
}

func TestStoredNamesAreThoseOfALiveRun(t *testing.T) {
	t.Parallel()
	registry := prometheus.NewRegistry()
	m := must.Get(metrics.New(registry, metrics.Options{Latencies: latency.NewSet().WithResponses(), Counts: func() ledger.Counts { return ledger.Counts{RetriedTo: []int64{0}} }}))(t)
	m.SetRetryStorm(storm.Rates{})
	m.SetDepth(metrics.Work, 0)
	m.SetServers(result.ServerUsage{BrokerCores: new(1.0), DatabaseCores: new(1.0), BrokerResident: new(1.0)})
	live := index{}.flatten(must.Get(registry.Gather())(t), 0)
	all := slices.Clone(columns)
	for _, h := range latencyLogMetrics {
		all = append(all, column{metric: h.metric + "_bucket", label: label{"le", "1.0"}})
	}
	for _, c := range all {
		if !slices.ContainsFunc(live, func(s Sample) bool {
			return s.series.name == "spillway_"+c.metric && (c.label == label{} || slices.Contains(s.series.labels, c.label))
		}) {
			t.Errorf("a live run has no series for %v", c)
		}
	}
}

func TestDamagedFilesAreNamed(t *testing.T) {
	t.Parallel()
	_, err := Load(storedRun(t, strings.Replace(table, "load,20", "load,many", 1)))
	wantError(t, err, `line 3: offered is "many"`)
	_, err = Load(storedRun(t, strings.Replace(table, "3,drain", "2,drain", 1)))
	wantError(t, err, "series.csv: line 4: elapsed_seconds does not increase")
	res := storedRun(t, table)
	must.Do(t, os.WriteFile(filepath.Join(res.Dir, result.DirLatency, "sojourn.hlog"), []byte("#\n1;2;3;4\n"), 0o644))
	_, err = Load(res)
	wantError(t, err, "sojourn.hlog: line 2: invalid interval")
}

func TestResultAloneGivesFinalValues(t *testing.T) {
	t.Parallel()
	res := storedRun(t, table)
	res.Dir = t.TempDir()
	run := load(t, res)
	if len(run.Missing) != 2 || !slices.ContainsFunc(run.tracks, func(t track) bool { return t.series.name == "spillway_verdict" }) {
		t.Errorf("missing %v, with %d series", run.Missing, len(run.tracks))
	}
}

func FuzzLatencyLog(f *testing.F) {
	f.Add("#[comment]\n\"StartTimestamp\"\n1.0,5.0,0.0,HISTFAAA\n")
	f.Add("1,2\n")
	f.Fuzz(func(t *testing.T, text string) {
		var log latencyLog
		if err := log.read(strings.NewReader(text)); err == nil && len(log.times) != len(log.totals) {
			t.Errorf("%d times for %d totals", len(log.times), len(log.totals))
		}
	})
}

func TestLiveAndStoredConfirmBucketsAreEqual(t *testing.T) {
	t.Parallel()
	res, set, registry := storedRun(t, table), latency.NewSet(), prometheus.NewRegistry()
	must.Get(metrics.New(registry, metrics.Options{Latencies: set, Counts: func() ledger.Counts { return ledger.Counts{} }}))(t)
	logs := must.Get(set.OpenLogs(filepath.Join(res.Dir, result.DirLatency), time.Unix(1002, 0)))(t)
	for d := 100 * time.Nanosecond; d < time.Minute; d += d / 3 {
		set.Confirm.Record(d)
	}
	must.Do(t, logs.Close(3*time.Second))
	live, stored := map[label]float64{}, map[label]float64{}
	keep := func(into map[label]float64, s *series, value float64) {
		if s.name == fineHistogram+"_bucket" {
			into[s.labels[slices.IndexFunc(s.labels, func(l label) bool { return l.name == "le" })]] = value
		}
	}
	for _, s := range (index{}).flatten(must.Get(registry.Gather())(t), 0) {
		keep(live, s.series, s.value)
	}
	for _, track := range load(t, res).tracks {
		keep(stored, track.series, track.values[len(track.values)-1])
	}
	if len(live) != len(fineBounds)+1 || !maps.Equal(live, stored) {
		t.Errorf("live %v\nstored %v", live, stored)
	}
}

func TestStoredQueuesHaveAgeAndDepth(t *testing.T) {
	t.Parallel()
	const series = "elapsed_seconds,queues.bulk.oldest_unsettled_seconds,queues.bulk.ready\n1,2,\n2,7,40\n3,1,30\n"
	for interval, want := range map[time.Duration]map[string]string{
		time.Second:     {"spillway_work_queue_oldest_age_seconds": "2 7 1 ", "spillway_work_queue_depth_messages": "40 30 "},
		3 * time.Second: {"spillway_work_queue_oldest_age_seconds": "7 ", "spillway_work_queue_depth_messages": "30 "},
	} {
		got := map[string]string{}
		for s := range load(t, storedRun(t, series)).thinned(interval).samples() {
			if !math.IsNaN(s.value) && slices.Contains(s.series.labels, label{"work_queue", "bulk"}) {
				got[s.series.name] += fmt.Sprint(s.value, " ")
			}
		}
		if !maps.Equal(got, want) {
			t.Errorf("every %v: got %q, want %q", interval, got, want)
		}
	}
}

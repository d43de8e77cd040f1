package result

import (
	"bytes"
	"encoding/json"
	"errors"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"spillway/internal/profile"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

func TestWrite_matchesGolden(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must.Do(t, Write(dir, sample()))
	data := must.Get(os.ReadFile(filepath.Join(dir, FileResult)))(t)
	golden.Equal(t, "result.json", string(data))
	if entries, _ := os.ReadDir(dir); len(entries) != 1 {
		t.Errorf("the folder holds %d files, want 1: a temporary file stayed", len(entries))
	}
}

func TestRead_roundTrip(t *testing.T) {
	t.Parallel()
	dir, want := t.TempDir(), sample()
	must.Do(t, Write(dir, want))
	for _, path := range []string{dir, filepath.Join(dir, FileResult)} {
		got, _, err := Read(path)
		must.Do(t, err)
		if got.Profile = compact(t, got.Profile); !reflect.DeepEqual(got, want) {
			t.Errorf("read %+v\nwrote %+v", got, want)
		}
	}
}

func TestClone_isEqualAndSharesNothing(t *testing.T) {
	t.Parallel()
	original := sample()
	clone := original.Clone()
	*original.Messages.OrderViolations, *original.Faults[0].Storm.Amplification, original.OldestAge.Tiers["5s"].Max = 9, 9, 9
	original.Run.Labels["branch"], original.Phases[0].Name = "other", "other"
	if !reflect.DeepEqual(clone, sample()) {
		t.Errorf("clone = %+v, want %+v", clone, sample())
	}
}

func compact(t *testing.T, data json.RawMessage) json.RawMessage {
	t.Helper()
	var b bytes.Buffer
	must.Do(t, json.Compact(&b, data))
	return b.Bytes()
}

// written returns the result.json of r.
func written(t *testing.T, r *Result) string {
	t.Helper()
	dir := t.TempDir()
	must.Do(t, Write(dir, r))
	return string(must.Get(os.ReadFile(filepath.Join(dir, FileResult)))(t))
}

func TestWrite_replacesInvalidUTF8(t *testing.T) {
	t.Parallel()
	r := &Result{
		Run:        Run{Labels: map[string]string{"a\xfe": "<1>", "a\xff": "2"}},
		Findings:   []Finding{{What: "b\xff"}},
		Bottleneck: &Bottleneck{Evidence: "c\xff"},
	}
	data := strings.ReplaceAll(written(t, r), `\ufffd`, "\ufffd")
	for _, want := range []string{"\"a\ufffd\": \"<1>\"", "b\ufffd", "c\ufffd"} {
		if !strings.Contains(data, want) {
			t.Errorf("%s is not in\n%s", want, data)
		}
	}
}

func TestMarshalJSON_needsNoWrite(t *testing.T) {
	t.Parallel()
	for want, value := range map[string]any{`"findings":[]`: &Result{}, `"set":[]`: &Bottleneck{}, `"figures":[]`: &Advice{Change: &Change{}}} {
		if data := must.Get(json.Marshal(value))(t); !strings.Contains(string(data), want) {
			t.Errorf("%s is not in %s", want, data)
		}
	}
}

func TestWrite_emptyResult(t *testing.T) {
	t.Parallel()
	data := written(t, &Result{Service: &UserService{}, Utilization: &Utilization{}, Work: &Work{}})
	for _, want := range []string{
		`"findings": []`, `"labels": {}`, `"parked_by_reason": {}`, `"tiers": {}`, `"confirm": null`, `"recovery_seconds": null`, `"profile": null`, `"queues": null`,
		`"classes": null`, `"effects": null`, `"consumers": null`, `"publishes": null`, `"database_waits": null`, `"statements": null`, `"tables": null`,
	} {
		if !strings.Contains(data, want) {
			t.Errorf("%s is not in\n%s", want, data)
		}
	}
}

func TestWrite_rejectsNonFiniteNumbers(t *testing.T) {
	t.Parallel()
	nan, inf := math.NaN(), math.Inf(1)
	r := &Result{Rates: Rates{Applied: &nan}, RetryStorm: Storm{DebtMax: &inf}}
	if got, want := written(t, r), written(t, &Result{}); got != want {
		t.Errorf("measures that may be null were not:\n%s", got)
	}
	r = &Result{Latency: Latencies{Confirm: &Latency{Count: 1, P99: nan}}}
	if err := Write(t.TempDir(), r); err == nil || !strings.Contains(err.Error(), "latency_seconds/confirm/p99") {
		t.Errorf("got %v, want an error naming the path", err)
	}
	if Number(nan) != nil || Number(inf) != nil || *Number(1.5) != 1.5 {
		t.Error("Number does not hold back what is not finite")
	}
}

func TestRead_rejectsOtherSchema(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ text, want string }{
		"a later version":         {`{"schema":"spillway.result/2","run":7}`, `schema is "spillway.result/2", want "spillway.result/1"`},
		"no version":              {`{}`, `schema is "", want "spillway.result/1"`},
		"no JSON":                 {`<html>`, "not a supported result file"},
		"a wrong type":            {`{"schema":"spillway.result/1","run":7}`, "not a supported result file"},
		"a list":                  {`[]`, "not a supported result file"},
		"a version of wrong type": {`{"schema":1}`, "not a supported result file"},
	} {
		path := filepath.Join(t.TempDir(), FileResult)
		must.Do(t, os.WriteFile(path, []byte(c.text), 0o600))
		if _, _, err := Read(path); !errors.Is(err, ErrSchema) || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), path) {
			t.Errorf("%s: got %v, want ErrSchema with %q and the path", name, err, c.want)
		}
	}
	if _, _, err := Read(filepath.Join(t.TempDir(), "none")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("an absent file gave %v", err)
	}
}

func TestRead_ignoresUnknownKeys(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), FileResult)
	must.Do(t, os.WriteFile(path, []byte(`{"schema":"spillway.result/1","new":1,"messages":{"offered":5,"newer":2}}`), 0o600))
	r, _, err := Read(path)
	if err != nil || r.Messages.Offered != 5 {
		t.Errorf("got %+v and %v, want 5 offered", r, err)
	}
}

func TestWrite_returnsWriteError(t *testing.T) {
	t.Parallel()
	if err := Write(filepath.Join(t.TempDir(), "none"), sample()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v, want a missing folder", err)
	}
}

func TestLookup_findsNumbersByPath(t *testing.T) {
	t.Parallel()
	r := sample()
	for path, want := range map[string]float64{
		"messages.offered":                  16000,
		"messages.lost":                     0,
		"latency_seconds.confirm.p99":       0.0123,
		"oldest_age_seconds.tiers.5s.max":   0.31,
		"rates.applied_per_second":          399.7,
		"retry_storm.amplification":         1.62,
		"messages.parked_by_reason.age":     0,
		"messages.retries_per_message.1":    6000,
		"faults.0.storm.debt_max":           5210,
		"faults.0.evidence.errors":          5210,
		"phases.2.end_seconds":              60.5,
		"run.seed":                          42,
		"environment.host.memory_bytes":     8 << 30,
		"process.max_rss_bytes":             64 << 20,
		"signals.catch_up.late":             0,
		"oldest_age_seconds.unsettled.max":  18.4,
		"environment.host.fsync_seconds":    0.0011,
		"faults.0.evidence.blocked_seconds": 0.25,
	} {
		if got, ok, err := r.Lookup(path); got != want || !ok || err != nil {
			t.Errorf("%s is %v, %v, %v; want %v", path, got, ok, err, want)
		}
	}
}

func TestLookup_distinguishesNoSamplesFromInvalidPath(t *testing.T) {
	t.Parallel()
	r := sample()
	for _, path := range []string{"latency_seconds.relay_lag.p99", "oldest_age_seconds.parking.max", "oldest_age_seconds.tiers.9s.max",
		"messages.parked_by_reason.bad-json", "faults.7.storm.debt_max", "rates.acked_per_second", "environment.host.steal_ratio", "faults.0.storm.area_messages"} {
		r.Rates.Acked = nil
		if got, ok, err := r.Lookup(path); got != 0 || ok || err != nil {
			t.Errorf("%s is %v, %v, %v; want no samples", path, got, ok, err)
		}
	}
	for path, want := range map[string]error{
		"messages.lots": ErrNoPath, "": ErrNoPath, "messages.lost.more": ErrNoPath, "profile.load.rate": ErrNoPath, "faults.x.kind": ErrNoPath, "faults.-1.kind": ErrNoPath,
		"dir": ErrNoPath, "run.started_at.wall": ErrNoPath, "messages.": ErrNoPath, "oldest_age_seconds.tiers.": ErrNoPath,
		"messages": ErrNoNumber, "verdict": ErrNoNumber, "retry_storm.outcome": ErrNoNumber, "latency_seconds.confirm": ErrNoNumber, "environment.colocated": ErrNoNumber, "profile": ErrNoNumber, "faults": ErrNoNumber,
	} {
		if _, ok, err := r.Lookup(path); ok || !errors.Is(err, want) {
			t.Errorf("%q gave %v, %v; want %v", path, ok, err, want)
		}
	}
	if err := CheckPath("latency_second.confirm.p99"); err == nil || !strings.Contains(err.Error(), `did you mean "confirm.p99"?`) {
		t.Errorf("got %v, want the near path", err)
	}
}

func TestEvaluate_isUnknownWithoutSamples(t *testing.T) {
	t.Parallel()
	var thresholds []profile.Threshold
	for _, text := range []string{"latency_seconds.confirm.p99<50ms", "messages.parked==3", "latency_seconds.relay_lag.p99<1h", "messages.lots>=0", "messages.parked_by_reason.bad-json==0",
		"retry_storm.outcome==recovered", "faults.0.storm.outcome==metastable", "faults.7.storm.outcome==recovered"} {
		th := must.Get(profile.ParseThreshold(text))(t)
		thresholds = append(thresholds, th)
	}
	want := []ThresholdOutcome{
		{Expression: "latency_seconds.confirm.p99<50ms", Observed: Number(0.0123), OK: true},
		{Expression: "messages.parked==3", Observed: Number(2)},
		{Expression: "latency_seconds.relay_lag.p99<1h", Undecided: true, UndecidedBy: ByNotMeasured},
		{Expression: "messages.lots>=0", Undecided: true, UndecidedBy: ByNotMeasured},
		{Expression: "messages.parked_by_reason.bad-json==0", Undecided: true, UndecidedBy: ByNotMeasured},
		{Expression: "retry_storm.outcome==recovered", OK: true, Word: "recovered"},
		{Expression: "faults.0.storm.outcome==metastable", Word: "recovered"},
		{Expression: "faults.7.storm.outcome==recovered", Undecided: true, UndecidedBy: ByNotMeasured},
	}
	if got := Evaluate(thresholds, sample()); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestCheckThresholds_reportsInvalidPath(t *testing.T) {
	t.Parallel()
	text := "name: a\nload: {rate: 1, duration: 1s}\nthresholds:\n  - messages.lost==0\n  - mesages.lost==0\n  - verdict==1\n  - verdict==pass\n  - retry_storm.outcome==cured\n  - retry_storm.outcome==stable\n"
	_, err := profile.Parse(profile.Source{Name: "p.yaml", Data: []byte(text)}, nil, CheckThresholds)
	want := `p.yaml:5:5: thresholds.1: "mesages" is no class, since load.classes is empty; did you mean "lost"?
p.yaml:6:5: thresholds.2: "verdict" is not a number in result.json; the usual measures are p99, age, throughput, storm, drain, lost and parked
p.yaml:7:5: thresholds.3: "verdict" is not the outcome of a storm in result.json; want retry_storm.outcome or faults.0.storm.outcome
p.yaml:8:5: thresholds.4: "cured" is not a retry storm outcome; want one of stable, recovered, metastable, undecided`
	if err == nil || err.Error() != want {
		t.Errorf("got\n%v\nwant\n%s", err, want)
	}
}

// sample is the result of an outage run, with every kind of value.
func sample() *Result {
	start := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	return &Result{
		Observed: SeeAll,
		Run: Run{ID: "20260301-120000-outage", Name: "outage", StartedAt: start, FinishedAt: start.Add(71300 * time.Millisecond),
			Labels: map[string]string{"branch": "main"}, Version: "0.1.0", Revision: "0123456789ab", Seed: 42,
			Instances: []Instance{{ID: 0, Offered: 16000}}, Replays: []Replay{}},
		Checks:  Checks{},
		Publish: Publish{SentEachSecond: []int64{}},
		Environment: Environment{Host: Host{OS: "linux", Kernel: "6.1", CPUs: 2, MemoryBytes: 8 << 30, FsyncSeconds: Number(0.0011)},
			Broker: Broker{Product: "RabbitMQ", Version: "4.3.6", Nodes: new(int64(1)), Synced: new(true)}, Postgres: Postgres{Version: "18.6", Settings: map[string]string{"fsync": "on"}},
			Go: "go1.26", Colocated: true},
		Profile: json.RawMessage(`{"name":"outage"}`),
		Phases:  []Phase{{"warm-up", 0, 5}, {"load", 5, 45}, {"drain", 45, 60.5}},
		Faults: []Fault{{Kind: "postgres.stop", StartSeconds: 13, EndSeconds: 28.4, Evidence: Evidence{"errors": 5210, "blocked_seconds": 0.25},
			Storm: sampleStorm()}},
		Verdict:    Pass,
		Findings:   []Finding{{Severity: Info, Code: "host.steal.unknown", What: "the share of stolen CPU time is not known"}, {Severity: Warning, Code: "schedule.lag", What: "p99 of the schedule lag was 3 ms"}},
		Thresholds: []ThresholdOutcome{{Expression: "latency_seconds.confirm.p99<50ms", Observed: Number(0.0123), OK: true}, {Expression: "retry_storm.amplification>1.2", Observed: Number(1.62), OK: true}},
		Messages: Messages{Offered: 16000, Confirmed: 16000, Publishes: 16003, Republished: 3, Delivered: 25980, Redelivered: 12,
			Applied: 15988, Refused: 10, DuplicateDeliveries: 2, RetriesScheduled: 9970, OrderViolations: new(int64(1)), Parked: 2, ParkedByReason: map[string]int64{"attempts": 2, "age": 0},
			RetriesPerMessage: map[string]int64{"0": 10000, "1": 6000}, ByDeliveryCount: map[string]int64{}, ByAcquiredCount: map[string]int64{}},
		Rates: Rates{Offered: Number(400), Confirmed: Number(400), Delivered: Number(649.5), Acked: Number(649.2), Applied: Number(399.7), Parked: Number(0.05)},
		Latency: Latencies{Confirm: &Latency{14000, 0.0004, 0.002, 0.0011, 0.0041, 0.006, 0.0123, 0.0404, 0.0912, Number(0.0006), 0},
			Sojourn: &Latency{14000, 0.001, 4.2, 0.0052, 14.1, 15.5, 17.25, 17.9, 18.4, Number(0.002), 0}},
		OldestAge: OldestAges{Work: &Age{0.002, 0.3, 1.2, 0}, Retry: &Age{0, 14.2, 15.1, 0}, Unsettled: &Age{0.011, 17.8, 18.4, 0},
			Tiers: map[string]*Age{"5s": {0, 0.25, 0.31, 0}, "30s": {0, 1.5, 1.82, 0}}},
		RetryStorm: *sampleStorm(),
		Inbox: Inbox{AppliedPerSecond: Number(399.7), DuplicatesAbsorbed: 2, Events: &Events{Refused: 10, Rows: 10, Distinct: 10, Duplicates: 3,
			Relay: &Relay{Batches: 6, Published: 13, Duplicates: 3, Kills: 1}}},
		Order:      &Order{Policy: "wait-for-gap", Skipped: 1, Waits: 31, Waiters: 12, WaitersMax: 4, WaitedSeconds: 3.5, WaitedSecondsMax: 0.75},
		Effect:     &Effect{Kind: "http", Service: &Service{Calls: 17000, Effects: 15990, Duplicates: 2}},
		Subscriber: &Subscriber{Deliveries: 25970, Retries: 9970},
		Signals:    Signals{BlockedSeconds: Number(0.25), Reconnects: 2, CatchUp: CatchUp{Policy: "none"}},
		Process: Process{CPUSeconds: Number(21.5), MaxRSSBytes: 64 << 20, GOMAXPROCS: 2, CPUShareOfMachine: Number(0.27),
			CPUShareOfGOMAXPROCS: Number(0.27), GCPauseP99Seconds: Number(0.003), GoroutineWaitP99Seconds: Number(0.0005), ThreadWaitMeanSeconds: Number(0.00005), ThreadWaitRatio: Number(0.6)},
	}
}

func sampleStorm() *Storm {
	return &Storm{Amplification: Number(1.62), BaselinePerSecond: Number(400), PeakReturnsPerSecond: Number(1380), SizePerSecond: Number(1380), Synchronisation: Number(2.4),
		DebtMax: Number(5210), RecoverySeconds: Number(6.25), Outcome: StormRecovered}
}

func TestThreshold_takesSizeForBytes(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]float64{"service.memory_peak_bytes<200MiB": 200 << 20, "service.memory_growth_bytes_per_message<100kB": 1e5} {
		if got := must.Get(profile.ParseThreshold(text))(t); got.Value != want {
			t.Errorf("%s has the limit %v, want %v", text, got.Value, want)
		}
	}
	if _, err := profile.ParseThreshold("messages.parked<1kB"); err == nil {
		t.Error("a count accepts a size")
	}
}

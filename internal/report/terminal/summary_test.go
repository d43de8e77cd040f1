package terminal

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

// sample is the result of an outage run, with every kind of value.
func sample(t *testing.T) *result.Result {
	t.Helper()
	var r result.Result
	must.Do(t, json.Unmarshal(must.Get(os.ReadFile("../../result/testdata/result.json"))(t), &r))
	return &r
}

func summaryOf(t *testing.T, r *result.Result) string {
	t.Helper()
	return golden.Rendered(t, Summary, r)
}

func TestSummary_passedOutage(t *testing.T) {
	t.Parallel()
	r := sample(t)
	r.Dir, r.Files = "results/20260301-120000-outage", []string{result.FileResult, result.FileProfile, result.FileSeries}
	golden.Equal(t, "run/summary-pass.txt", summaryOf(t, r))
}

func TestSummary_brokenGuarantee(t *testing.T) {
	t.Parallel()
	r := sample(t)
	r.Verdict, r.Messages.Lost, r.Messages.DuplicateEffects, r.Faults, r.RetryStorm = result.Fail, 3, 1200, nil, result.Storm{}
	r.Findings = append(r.Findings, result.Finding{Severity: result.Error, Code: "lost", What: "3 confirmed messages were found nowhere"})
	r.Thresholds = append(r.Thresholds, result.ThresholdOutcome{Expression: "latency_seconds.relay_lag.p99<1s"})
	golden.Equal(t, "run/summary-fail.txt", summaryOf(t, r))
}

func TestSummary_starvedRunStatesValidFactsFirst(t *testing.T) {
	t.Parallel()
	starved := result.Finding{Severity: result.Error, Code: "threads-waited", What: "this process's threads waited"}
	for name, tt := range map[string]struct {
		findings []result.Finding
		want     string
	}{
		"its machine was busy": {[]result.Finding{starved, {Severity: result.Error, Code: result.CodeThreshold, What: "p99 does not hold"}, {Severity: result.Warning, Code: "not-drained", What: "a remark"}},
			"INVALID  outage: every one of 16,000 messages is accounted for, but timings and rates cannot be trusted: this process's threads waited (and 1 more); 2 parked\n      why: this process's threads waited\n      what to do: rerun when the machine is less busy"},
		"a fault left no mark, too": {[]result.Finding{starved, {Severity: result.Error, Code: "fault-without-mark", What: "it tested nothing"}},
			"INVALID  outage: every one of 16,000 messages is accounted for, but the measurement cannot be trusted: this process's threads waited (and 1 more); 2 parked\n      run "},
		"its account is not sound": {[]result.Finding{starved, {Severity: result.Error, Code: "account", What: "a queue could not be read"}},
			"INVALID  outage: the measurement cannot be trusted: this process's threads waited (and 1 more); 2 parked\n      run "},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := sample(t)
			r.Verdict, r.Findings = result.Invalid, tt.findings
			if got := summaryOf(t, r); !strings.HasPrefix(got, tt.want) {
				t.Errorf("got  %q\nwant %q", got[:len(tt.want)], tt.want)
			}
		})
	}
}

func TestSummary_countsInstances(t *testing.T) {
	t.Parallel()
	load, work := result.Instance{Role: "load"}, result.Instance{Role: "work"}
	for want, instances := range map[string][]result.Instance{
		"2 CPUs, all on one machine\n":                         {{Offered: 16000}},
		"2 CPUs, with 3 load instances and 2 work instances\n": {load, load, load, work, work},
		"2 CPUs, with 1 load instance and 1 work instance\n":   {load, work},
		"2 CPUs, with 2 work instances\n":                      {work, work},
	} {
		r := sample(t)
		r.Run.Instances = instances
		if got := summaryOf(t, r); !strings.Contains(got, want) {
			t.Errorf("lacks %q:\n%s", want, got)
		}
	}
}

func TestSummary_emptyRun(t *testing.T) {
	t.Parallel()
	golden.Equal(t, "run/summary-empty.txt", summaryOf(t, &result.Result{Verdict: result.Invalid}))
}

func TestSummary_missedThresholdWithTwoFaults(t *testing.T) {
	t.Parallel()
	r := sample(t)
	r.Verdict, r.Thresholds[0] = result.Fail, result.ThresholdOutcome{Expression: "latency_seconds.confirm.p99<5ms", Observed: result.Number(0.0123)}
	r.Findings = append(r.Findings, result.Finding{Severity: result.Error, Code: result.CodeThreshold, What: "latency_seconds.confirm.p99<5ms does not hold"})
	r.Faults = append(r.Faults, result.Fault{Kind: "workers.fail", StartSeconds: 30, EndSeconds: 130, Storm: &result.Storm{Outcome: result.StormMetastable}})
	golden.Equal(t, "run/summary-missed.txt", summaryOf(t, r))
}

func TestSummary_uncheckedMessagesAreNotAccountedFor(t *testing.T) {
	t.Parallel()
	r := sample(t)
	r.Messages = result.Messages{Offered: 16000, Confirmed: 16000, Settled: 15900, Parked: 100}
	r.Observed = result.SeeAll &^ (result.SeeEffects | result.SeeDuplicates)
	r.OmitUnobserved()
	got := summaryOf(t, r)
	if want := "PASS  outage: 15,900 of 16,000 messages left the queues, and their effects were not checked; 100 parked\n"; !strings.HasPrefix(got, want) {
		t.Errorf("got  %q\nwant %q", got[:len(want)], want)
	}
	if want := "    settled, effects unknown     15,900\n"; !strings.Contains(got, want) {
		t.Errorf("lacks %q:\n%s", want, got)
	}
	for line := range strings.Lines(got) {
		for _, unknown := range []string{"accounted", "lost", "applied to", "duplicate effects", "missing effects"} {
			if strings.Contains(line, unknown) && !strings.HasSuffix(line, " "+result.NotMeasured+"\n") {
				t.Errorf("it speaks of %q, of which nobody knows: %s", unknown, line)
			}
		}
	}
	for path, known := range map[string]bool{"messages.lost": false, "messages.applied": false, "messages.parked": true, "messages.settled": true} {
		if _, ok, err := r.Lookup(path); ok != known || err != nil {
			t.Errorf("%s is known: %v (%v)", path, ok, err)
		}
	}
}

func TestSummary_distinguishesParkingsFromParkedMessages(t *testing.T) {
	t.Parallel()
	r := sample(t)
	r.Messages.Parked, r.Messages.ParkedByReason = 96, map[string]int64{"attempts-exhausted": 100, "permanent": 2}
	if got, want := summaryOf(t, r), "\n  the reasons above count 102 parking events; 96 messages remained parked\n"; !strings.Contains(got, want) {
		t.Errorf("lacks %q:\n%s", want, got)
	}
}

func TestSummary_missingVerdictIsNoPass(t *testing.T) {
	t.Parallel()
	if got := summaryOf(t, &result.Result{}); !strings.HasPrefix(got, "NO VERDICT") {
		t.Errorf("got %q", got[:20])
	}
}

func TestSummary_escapesUntrustedText(t *testing.T) {
	t.Parallel()
	const evil = "a\x1b[2J\u202eb\nPASS\x9b"
	r := sample(t)
	r.Run.ID, r.Run.Name, r.Run.Version = evil, evil, evil
	r.Run.Labels = map[string]string{evil: evil}
	r.Environment.Broker = result.Broker{Product: evil, Version: evil}
	r.Environment.Postgres.Version = evil
	r.Findings = []result.Finding{{Severity: result.Severity(evil), Code: evil, What: evil}}
	r.Thresholds = []result.ThresholdOutcome{{Expression: evil}}
	r.Messages.ParkedByReason = map[string]int64{evil: 1}
	r.OldestAge.Tiers = map[string]*result.Age{evil: {}}
	r.Faults = []result.Fault{{Kind: evil, Evidence: result.Evidence{evil: 1}, Storm: &result.Storm{Outcome: evil}}}
	r.RetryStorm.Outcome = evil
	r.Dir, r.Files = evil, []string{evil}
	got := summaryOf(t, r)
	for _, c := range got {
		if c != '\n' && (c < ' ' || c == 0x7f || (c >= 0x80 && c < 0xa0) || c == '\u202e' || c == '\ufffd') {
			t.Fatalf("the character %U came through:\n%q", c, got)
		}
	}
	if strings.Contains(got, "\nPASS") {
		t.Error("a name began a line of its own")
	}
}

func TestSummary_namesOneTraceOfEachKind(t *testing.T) {
	t.Parallel()
	text := summaryOf(t, &result.Result{Traces: &result.Traces{Messages: []result.TracedMessage{
		{Why: "lost", Seq: 3, TraceID: "aa"}, {Why: "slowest", Seq: 4, TraceID: "bb", Seconds: result.Number(6.6)}, {Why: "slowest", Seq: 5, TraceID: "cc", Seconds: result.Number(6.5)},
	}}})
	want := "\nTraces\n  lost                x-seq 3        trace aa\n  slowest     6.60 s  x-seq 4        trace bb\n"
	if !strings.Contains(text, want) {
		t.Errorf("got\n%s\nwant in it\n%s", text, want)
	}
}

func TestSummary_returnsWriteError(t *testing.T) {
	t.Parallel()
	reader, closed := io.Pipe()
	must.Do(t, reader.Close())
	if err := Summary(closed, sample(t)); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("got %v, want the writer's error", err)
	}
}

func TestSummary_namesTimeScaleOfTiers(t *testing.T) {
	t.Parallel()
	for scale, want := range map[string]bool{"0.02": true, "1": false} {
		r := sample(t)
		r.Profile, r.OldestAge.Tiers = json.RawMessage(`{"topology":{"time_scale":`+scale+`}}`), map[string]*result.Age{"5s": {Max: 0.1}}
		if got := summaryOf(t, r); strings.Contains(got, "times "+scale+" (topology.time_scale)") != want {
			t.Errorf("scale %s is mentioned: %t, want %t\n%s", scale, !want, want, got)
		}
	}
}

func TestSummary_showsStagesAndUtilization(t *testing.T) {
	t.Parallel()
	got := summaryOf(t, &result.Result{
		Stages: &result.Stages{Total: new(2.0), BeforePublish: new(0.001), Ready: new(1.5), Unseen: new(0.499)},
		Utilization: &result.Utilization{
			Prefetch: new(0.98), BrokerBlocked: new(0.0), BrokerFlow: new(0.5), DatabaseRoundTripSeconds: new(0.02),
			DatabaseWaits: []result.DatabaseWait{{Type: "Lock", Event: "tuple", Sessions: 6.5}, {Type: "CPU", Event: "", Sessions: 0.5}, {Type: "IO", Event: "WalSync", Sessions: 0.01}}, Unknown: []string{"Something is unknown."},
		},
	})
	const want = `
Time from due to done    share    mean
  ready in the queue      75 %  1.50 s
  inside the service      25 %  499 ms
  total                         2.00 s

Utilization under load
  prefetch 98 %, flow control 50 %
  database round trip 20.0 ms; mean sessions by wait event: Lock:tuple 6.5, CPU 0.5
  Something is unknown.
`
	if !strings.Contains(got, want) {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

func TestSummary_namesQueues(t *testing.T) {
	t.Parallel()
	r := sample(t)
	r.Messages.Queues = []result.QueueAtEnd{
		{Name: "a", Role: result.RoleWork, Messages: 57},
		{Name: "b", Role: result.RoleRetry, Messages: 1544},
		{Name: "c", Role: result.RoleRetry, Messages: 1},
		{Name: "d", Role: result.RoleRetry, Messages: 2},
		{Name: "e", Role: result.RoleRetry, Messages: 1},
		{Name: "error\x1b", Role: result.RoleParking, Messages: 2},
	}
	got := summaryOf(t, r)
	for _, want := range []string{"\n      2 in " + result.Plain("error\x1b") + "\n", "\n      1,544 in b (retry), 57 in a (work), 2 in d (retry), and 2 more queues\n"} {
		if !strings.Contains(got, want) {
			t.Errorf("lacks %q:\n%s", want, got)
		}
	}
}

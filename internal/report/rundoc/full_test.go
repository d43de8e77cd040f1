package rundoc

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"spillway/internal/report/document"
	"spillway/internal/report/document/documenttest"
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
	return document.Terminal{}.Full(documenttest.Checked(t, Document(&Run{Result: r})))
}

func TestFull_passedOutage(t *testing.T) {
	t.Parallel()
	r := sample(t)
	r.Dir, r.Files = "results/20260301-120000-outage", []string{result.FileResult, result.FileProfile, result.FileSeries}
	r.Stages = &result.Stages{Messages: 1200, Total: new(2.0), BeforePublish: new(0.001), Ready: new(1.5), Unseen: new(0.499)}
	r.Utilization = &result.Utilization{
		Prefetch: new(0.98), DatabaseRoundTripSeconds: new(0.02), Unknown: []string{"Something is unknown."},
		DatabaseWaits: []result.DatabaseWait{{Type: "Lock", Event: "tuple", Sessions: 6.5}, {Type: "CPU", Sessions: 0.5}},
	}
	r.Run.Instances = []result.Instance{{Role: "load"}, {Role: "work"}, {Role: "work"}}
	r.Messages.Queues = []result.QueueAtEnd{{Name: "errors", Role: result.RoleParking, Messages: 2}}
	r.Traces = &result.Traces{Messages: []result.TracedMessage{{Why: "parked", Reason: "bad-json", Seq: 4, MessageID: "m-4", TraceID: "bb", Seconds: new(6.6)}}}
	golden.Equal(t, "full-pass.txt", summaryOf(t, r))
}

func TestFull_emptyRun(t *testing.T) {
	t.Parallel()
	golden.Equal(t, "full-empty.txt", summaryOf(t, &result.Result{Verdict: result.Invalid}))
}

func TestFull_missedThresholdWithTwoFaults(t *testing.T) {
	t.Parallel()
	r := sample(t)
	r.Verdict, r.Thresholds[0] = result.Fail, result.ThresholdOutcome{Expression: "latency_seconds.confirm.p99<5ms", Observed: result.Number(0.0123)}
	r.Findings = append(r.Findings, result.Finding{Severity: result.Error, Code: result.CodeThreshold, What: "latency_seconds.confirm.p99<5ms does not hold"})
	r.Faults = append(r.Faults, result.Fault{Kind: "workers.fail", StartSeconds: 30, EndSeconds: 130, Storm: &result.Storm{Outcome: result.StormMetastable}})
	golden.Equal(t, "full-missed.txt", summaryOf(t, r))
}

func TestFull_escapesUntrustedText(t *testing.T) {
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

func TestFull_namesTimeScaleOfTiers(t *testing.T) {
	t.Parallel()
	for scale, want := range map[string]bool{"0.02": true, "1": false} {
		r := sample(t)
		r.Profile, r.OldestAge.Tiers = json.RawMessage(`{"topology":{"time_scale":`+scale+`}}`), map[string]*result.Age{"5s": {Max: 0.1}}
		if got := summaryOf(t, r); strings.Contains(got, "times "+scale+" (topology.time_scale)") != want {
			t.Errorf("scale %s is mentioned: %t, want %t\n%s", scale, !want, want, got)
		}
	}
}

func TestFull_callsUncheckedCountsNotMeasured(t *testing.T) {
	t.Parallel()
	r := sample(t)
	r.Messages = result.Messages{Offered: 16000, Confirmed: 16000, Settled: 15900, Parked: 100}
	r.Observed = result.SeeAll &^ (result.SeeEffects | result.SeeDuplicates)
	result.OmitUnobserved(r)

	got := summaryOf(t, r)
	wantIn(t, got, "PASS  outage: 15,900 of 16,000 messages left the queues, and their effects were not checked; 100 parked\n",
		"Not measured: applied; lost; duplicate effects; missing effects.")
	for _, unknown := range []string{"accounted", "0 lost", "\n  lost ", "applied to", "\n  duplicate effects", "\n  missing effects"} {
		if strings.Contains(got, unknown) {
			t.Errorf("it speaks of %q, of which nobody knows:\n%s", unknown, got)
		}
	}
}

func TestFull_saysWhatStagesAreUnknown(t *testing.T) {
	t.Parallel()
	wantIn(t, summaryOf(t, &result.Result{Utilization: &result.Utilization{}}), "database wait events were not measured", "The stages were not measured")
	wantIn(t, summaryOf(t, &result.Result{Utilization: &result.Utilization{DatabaseWaits: []result.DatabaseWait{}}}), "no database session was active")
}

func TestFull_saysWhatTheLatencyLeavesOut(t *testing.T) {
	t.Parallel()
	for want, m := range map[string]result.Messages{
		"": {Offered: 2000, Applied: 1990, Refused: 10},
		"585 of 2,000 messages (29.2 %) were never processed, and have no latency": {Offered: 2000, Applied: 1415, Lost: 500, Parked: 85},
		"for 5 messages it is unknown whether they were processed":                 {Offered: 10, Applied: 5, NotAudited: 5},
	} {
		if got := unprocessedText(&m); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

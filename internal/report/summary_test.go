package report

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"

	"spillway/internal/result"
)

func TestStoryHasTheStormPeakOfTheResult(t *testing.T) {
	t.Parallel()
	x := result.Number
	r := &Run{Result: &result.Result{RetryStorm: result.Storm{Amplification: x(2), DebtMax: x(900), BaselinePerSecond: x(200), PeakReturnsPerSecond: x(1750)}}}
	if got, want := retryCostSentence(r.Result), "peaked at 1,750/s, 8.75 times the arrival rate before the fault."; !strings.HasSuffix(got, want) {
		t.Errorf("the story says %q, want %q at its end", got, want)
	}
}

// TestChangesAreThoseOfSettings compares runs from two versions. A key that one version lacks is
// not a change.
func TestChangesAreThoseOfSettings(t *testing.T) {
	t.Parallel()
	was := &Run{Result: &result.Result{Profile: json.RawMessage(`{"name": "a", "load": {"rate": 1000000}}`)}}
	now := &Run{Result: &result.Result{Profile: json.RawMessage(`{"name": "a", "load": {"rate": 1000000, "skus": 1000, "later": 5}, "workers": {"prefetch": 8}}`)}}
	want := []row{{Name: "load.later", Cells: []string{"", "5"}}, {Name: "workers.ack_batch", Cells: []string{"16", "8"}}, {Name: "workers.prefetch", Cells: []string{"50", "8"}}}
	if got := settingDiffs([]*Run{was, now}); !reflect.DeepEqual(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestTheReportNamesTraces(t *testing.T) {
	t.Parallel()
	got := traceRows(&result.Traces{Messages: []result.TracedMessage{
		{Why: "lost", Seq: 3, MessageID: "m-3", TraceID: "aa"},
		{Why: "parked", Seq: 4, MessageID: "m-4", TraceID: "bb", Seconds: result.Number(6.6), Reason: "bad-json"},
	}})
	want := []row{{Name: "lost", Cells: []string{"–", "3", "m-3", "aa"}}, {Name: "parked: bad-json", Cells: []string{"6.60 s", "4", "m-4", "bb"}}}
	if !reflect.DeepEqual(got, want) || traceRows(nil) != nil {
		t.Errorf("%v, want %v", got, want)
	}
}

// TestEffectsThatNobodyCheckedAreNotSaidToBeRight uses the account of a service that does not
// report its completions.
func TestEffectsThatNobodyCheckedAreNotSaidToBeRight(t *testing.T) {
	t.Parallel()
	for observed, want := range map[result.Observed][]string{
		result.SeeAll: {"confirmed by the broker: 5", "duplicate effects: 0", "missing effects: 0", ""},
		result.SeeAll &^ (result.SeeEffects | result.SeeDuplicates): {"confirmed by the broker: 5", "Not measured: duplicate effects; missing effects."},
	} {
		r := &result.Result{Observed: observed, Messages: result.Messages{Offered: 5, Confirmed: 5}}
		r.OmitUnobserved()
		var got []string
		rows, unmeasured := accountRows(r)
		for _, row := range rows {
			got = append(got, row.Name+": "+row.Cells[0])
		}
		if got = append(got, unmeasured); !slices.Equal(got, want) {
			t.Errorf("the page has %q, want %q", got, want)
		}
	}
}

func TestSummary_saysWhereLatencyEnds(t *testing.T) {
	t.Parallel()
	run := func(end string, p99 float64) *result.Result {
		return &result.Result{Service: &result.UserService{LatencyEnd: end}, Latency: result.Latencies{Sojourn: &result.Latency{Count: 1, P99: p99}}}
	}
	row, commit := run(result.EndRow, 1), run(result.EndCommit, 2)
	if got := summarySentences(row)[0]; !strings.Contains(got, "now() is the start of the transaction") {
		t.Error(got)
	}
	f := Figure{Path: "latency_seconds.sojourn.p99"}
	if got := f.Difference(row, run(result.EndRow, 73.8)); got != "+7,280 %" {
		t.Errorf("a large difference is %q", got)
	}
	if other, same := f.Difference(row, commit), f.Difference(row, run(result.EndRow, 2)); other != "" || same != "+100 %" {
		t.Errorf("differences: %q with another end point, %q with the same", other, same)
	}
}

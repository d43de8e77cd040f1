package result

import (
	"testing"

	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

func TestJudge_shortNamesAreInProduction(t *testing.T) {
	t.Parallel()
	shortened := func(retries int64, faults ...Fault) *Result {
		return &Result{
			Profile:    []byte(`{"topology": {"time_scale": 0.02}}`),
			Faults:     faults,
			Messages:   Messages{RetriesScheduled: retries, RetriesPerMessage: map[string]int64{"1": retries}},
			Latency:    Latencies{Sojourn: &Latency{Count: 1000, Min: 0.01, P50: 0.03, P90: 0.05, P95: 0.1, P99: 1, P999: 1, Max: 1}},
			OldestAge:  OldestAges{Unsettled: &Age{Max: 1}, Retry: &Age{Max: 0.9}},
			RetryStorm: Storm{Outcome: StormRecovered, RecoverySeconds: new(2.0), SizePerSecond: new(188.0), SmoothedPerSecond: new(44.0)},
		}
	}
	retried := shortened(50)
	faulted := shortened(50, Fault{})
	for _, row := range []struct {
		run             *Result
		threshold, want string
	}{
		{shortened(0), "age<10s", "met: 1.00 s"},
		{shortened(0), "p99<2s", "met: 1.00 s"},
		{retried, "age<10s", "missed: 50.0 s"},
		{retried, "age<1m", "met: 50.0 s"},
		{retried, "oldest_age_seconds.unsettled.max<10s", "met: 1.00 s"},
		{retried, "oldest_age_seconds.unsettled.max_in_production<10s", "missed: 50.0 s"},
		{retried, "age>10s", "missed: 1.00 s"},
		{retried, "p50<100ms", "met: 50.0 ms"},
		{retried, "p99<500ms", "missed: more than 1.00 s"},
		{retried, "p99<2s", "undecided: more than 1.00 s"},
		{retried, "p99<1m", "met: 50.0 s"},
		{faulted, "p50<100ms", "undecided: more than 30.0 ms"},
		{faulted, "recovery<1m", "missed: 100 s"},
		{faulted, "storm<70", "met: 44"},
	} {
		if o := row.run.Judge(must.Get(profile.ParseThreshold(row.threshold))(t)); o.Status()+": "+o.Text() != row.want {
			t.Errorf("%s: %s: %s, want %s", row.threshold, o.Status(), o.Text(), row.want)
		}
	}
}

func TestParse_storesShortNamesInProduction(t *testing.T) {
	t.Parallel()
	const text = "load: {rate: 1, duration: 1s}\nthresholds: [age<10s]\n"
	for topology, want := range map[string]string{
		"":                            "oldest_age_seconds.unsettled.max<10s",
		"topology: {time_scale: 0.1}": "oldest_age_seconds.unsettled.max_in_production<10s",
	} {
		p := must.Get(profile.Parse(profile.Source{Name: "a.yaml", Data: []byte(text + topology)}, nil, CheckThresholds))(t)
		if got := p.Thresholds[0]; got != want || profile.WithShortNames(got) != "age<10s" {
			t.Errorf("%q: stored as %s, want %s", topology, got, want)
		}
	}
}

package metrics_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"spillway/internal/observe/metrics"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/testutil/must"
)

func failedRun() *result.Result {
	res := &result.Result{Verdict: result.Fail, Profile: []byte(`{"broker": "jetstream", "topology": {"time_scale": 0.5}}`)}
	res.Faults = []result.Fault{{EndSeconds: 26, Storm: &result.Storm{Outcome: result.StormRecovered}}}
	res.Run = result.Run{ID: "run-1", Name: "steady", Labels: map[string]string{"team": "blue"}, FinishedAt: time.UnixMilli(1_700_000_000_500)}
	res.Messages.Lost = 18
	res.Messages.Shed = 4
	res.Signals = result.Signals{Nacks: 1610, BlockedMessages: new(int64(7)), HeldBack: new(int64(9)), BlockedSeconds: new(2.5)}
	res.Process.OthersShareOfMachine = new(0.9)
	res.OldestAge.Unsettled = &result.Age{P99: 25, Max: 26.4}
	res.Latency.Confirm = &result.Latency{P50: 0.002, P99: 0.31}
	res.Latency.Acceptance, res.Latency.Sojourn = &result.Latency{P99: 0.42, Max: 0.9}, &result.Latency{P99: 25.1}
	res.RetryStorm.SizePerSecond, res.RetryStorm.Amplification = new(813.0), new(1.6)
	res.RetryStorm.SmoothedPerSecond = new(402.0)
	res.Inbox.AppliedPerSecond = new(201.0)
	res.Latency.Response, res.Publish.OrdersWithoutEvent, res.Publish.EventsWithoutOrder = &result.Latency{P99: 0.08}, new(int64(3)), new(int64(2))
	res.Service = &result.UserService{CPUSecondsPerMessage: new(0.0004), CPUCores: new(0.08), MemoryPeakBytes: new(18e6), MemoryGrowthBytesPerMessage: new(512.0)}
	res.Service.Shortened = &result.ShortenedDelays{}
	return res
}

// finalValues returns the result's series, keyed by name and by the label that only its metric has.
func finalValues(t *testing.T, g prometheus.Gatherer) map[string]float64 {
	t.Helper()
	values := map[string]float64{}
	for _, family := range gather(t, g) {
		name := strings.TrimPrefix(family.GetName(), "spillway_")
		if !strings.HasPrefix(name, "result_") && name != "verdict" && name != "account_messages" {
			continue
		}
		for _, series := range family.GetMetric() {
			key := name
			for _, label := range series.GetLabel() {
				if slices.Contains([]string{"entry", "verdict", "caveat", "cause"}, label.GetName()) {
					key += " " + label.GetValue()
				}
			}
			values[key] = series.GetGauge().GetValue()
		}
	}
	return values
}

func TestFinalValuesAreAbsentBeforeTheAudit(t *testing.T) {
	t.Parallel()
	_, reg := setup(t)
	if got := finalValues(t, reg); len(got) > 0 {
		t.Errorf("before the audit: %v", got)
	}
}

func TestLiveAndStoredRunsExportTheResult(t *testing.T) {
	t.Parallel()
	m, reg := setup(t)
	m.SetResult(failedRun())
	live := finalValues(t, reg)
	for name, want := range map[string]float64{
		"verdict fail": 1, "verdict pass": 0, "account_messages lost": 18, "result_oldest_age_seconds": 26.4,
		"result_confirm_latency_seconds": 0.31, "result_retry_storm_per_second": 813, "result_inbox_throughput_per_second": 201,
		"result_retry_storm_smoothed_per_second": 402,
		"result_acceptance_latency_seconds":      0.42, "result_sojourn_seconds": 25.1, "result_amplification_ratio": 1.6,
		"result_service_cpu_seconds_per_message": 0.0004, "result_service_cpu_cores": 0.08,
		"result_service_memory_peak_bytes": 18e6, "result_service_memory_growth_bytes_per_message": 512,
		"result_finished_timestamp_seconds": 1_700_000_000.5, "result_time_scale_ratio": 0.5, "result_production_oldest_age_seconds": 52.8,
		"result_backpressure_messages nacked": 1610, "result_backpressure_messages blocked": 7, "result_backpressure_messages held_back": 9,
		"result_backpressure_messages shed": 4, "result_blocked_seconds": 2.5, "result_acceptance_latency_max_seconds": 0.9,
	} {
		if got, found := live[name]; !found || got != want {
			t.Errorf("%s = %v (found %v), want %v", name, got, found, want)
		}
	}
	if stored := finalValues(t, must.Get(metrics.OfResult(failedRun()))(t)); !maps.Equal(stored, live) {
		t.Errorf("stored %v, live %v", stored, live)
	}
}

func TestNullIsNotExported(t *testing.T) {
	t.Parallel()
	got := finalValues(t, must.Get(metrics.OfResult(&result.Result{Verdict: result.Invalid}))(t))
	for _, name := range []string{
		"account_messages order_violations", "result_oldest_age_seconds", "result_retry_storm_per_second", "result_production_oldest_age_seconds",
		"result_backpressure_messages held_back", "result_blocked_seconds", "result_acceptance_latency_max_seconds",
	} {
		if value, found := got[name]; found {
			t.Errorf("%s = %v, want no series", name, value)
		}
	}
}

func TestLabelsOfAStoredRun(t *testing.T) {
	t.Parallel()
	res := failedRun()
	want := prometheus.Labels{"run_id": "run-1", "profile": "steady", "broker": "jetstream", "label_team": "blue", "label_settings": describe.RunSettings(res).Text}
	if got := metrics.Labels(res); !maps.Equal(got, want) {
		t.Errorf("labels %v, want %v", got, want)
	}
	res.Run.Labels["settings"] = "mine"
	if got := metrics.Labels(res)["label_settings"]; got != "mine" {
		t.Errorf("settings %q, want those of the run's own label", got)
	}
	res.Profile = []byte(`{}`)
	if got := metrics.Labels(res)["broker"]; got != "rabbitmq" {
		t.Errorf("broker %q of a profile without that key, want rabbitmq", got)
	}
}

func TestZeroLostIsNotExportedWithoutAFullAudit(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		messages result.Messages
		exported bool
	}{
		"full audit":             {result.Messages{Applied: 5}, true},
		"a place was not read":   {result.Messages{NotAudited: 5}, false},
		"effects not checked":    {result.Messages{Settled: 5}, false},
		"some are known as lost": {result.Messages{NotAudited: 5, Lost: 1}, true},
	} {
		res := &result.Result{Observed: result.SeeAll, Messages: row.messages}
		if row.messages.Settled > 0 {
			res.Observed &^= result.SeeEffects
		}
		result.OmitUnobserved(res)
		got := finalValues(t, must.Get(metrics.OfResult(res))(t))
		if _, found := got["account_messages lost"]; found != row.exported {
			t.Errorf("%s: exported %v, want %v", name, found, row.exported)
		}
	}
}

func TestZeroParkedIsNotExportedWithoutAFullAudit(t *testing.T) {
	t.Parallel()
	for notAudited, want := range map[int64]bool{0: true, 5: false} {
		got := finalValues(t, must.Get(metrics.OfResult(&result.Result{Messages: result.Messages{NotAudited: notAudited}}))(t))
		if _, found := got["account_messages parked"]; found != want {
			t.Errorf("%d not audited: exported %v, want %v", notAudited, found, want)
		}
	}
}

func TestStormRateIsAbsentUntilMeasured(t *testing.T) {
	t.Parallel()
	_, reg := setup(t)
	for _, family := range gather(t, reg) {
		if family.GetName() == "spillway_retry_storm_per_second" {
			t.Errorf("exported before it was set: %v", family)
		}
	}
}

func TestCaveats(t *testing.T) {
	t.Parallel()
	for want, res := range map[string]*result.Result{
		"":            {Process: result.Process{OthersShareOfMachine: new(0.1)}, Checks: result.Checks{{Name: "acks", Status: result.CheckPass}}},
		"noisy":       {Process: result.Process{OthersShareOfMachine: new(0.9)}},
		"fell_behind": {Findings: []result.Finding{{Code: result.CodeFellBehind}}},
		"interrupted": {Run: result.Run{ExitCode: result.ExitInterrupted}},
		"unchecked":   {Checks: result.Checks{{Name: "acks", Status: result.CheckUnknown}}},
	} {
		values := finalValues(t, must.Get(metrics.OfResult(res))(t))
		for _, caveat := range []string{"noisy", "fell_behind", "interrupted", "unchecked"} {
			if got, found := values["result_caveat "+caveat]; !found || (got == 1) != (caveat == want) {
				t.Errorf("a run with the caveat %q: %s is %v (found %v)", want, caveat, got, found)
			}
		}
	}
}

package sweep_test

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/stats"
	"spillway/internal/analysis/sweep"
	"spillway/internal/analysis/sweep/sweeptest"
	"spillway/internal/profile"
	"spillway/internal/report/doctest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// uneventful returns a run of the built-in workers with all features on, in which nothing failed.
func uneventful(goodput float64) *result.Result {
	r := sweeptest.Measured(goodput, 20, 1)
	r.Profile = []byte(`{"workers": {"breaker": {"enabled": true}, "scale": {"most": 4}}, "redrive": {"rate": 5}}`)
	r.Errors = &result.Errors{}
	r.Stages = &result.Stages{Admission: new(0.0)}
	return r
}

func twoValues(key string) profile.Axis { return profile.Axis{Key: key, Values: []string{"1", "2"}} }

func TestNeverActed(t *testing.T) {
	t.Parallel()
	for key, act := range map[string]func(*result.Result){
		"workers.breaker.open_for":  func(r *result.Result) { r.Signals.BreakerOpens = 1 },
		"topology.tiers":            func(r *result.Result) { r.Messages.RetriesScheduled = 1 },
		"topology.jitter":           func(r *result.Result) { r.Order = &result.Order{Waits: 1} },
		"retry.tokens.ratio":        func(r *result.Result) { r.Messages.ParkedByReason = map[string]int64{"budget-exhausted": 1} },
		"retry.attempts":            func(r *result.Result) { r.Messages.Parked = 1 },
		"redrive.rate":              func(r *result.Result) { r.Redrive = &result.Redrive{Parked: 1} },
		"topology.delivery_limit":   func(r *result.Result) { r.Messages.Redelivered = 1 },
		"topology.consumer_timeout": func(r *result.Result) { r.Signals.ConsumerCancels = 1 },
		"topology.max_length":       func(r *result.Result) { r.Signals.Nacks = 1 },
		"workers.handler_timeout":   func(r *result.Result) { r.Errors.Handlers = []result.ErrorCount{{Count: 1}} },
		"workers.rate_limit":        func(r *result.Result) { r.Stages.Admission = new(0.01) },
		"workers.scale.depth":       func(r *result.Result) { r.Signals.WorkersMax = new(int64(3)) },
	} {
		axes := []profile.Axis{twoValues(key)}
		r := sweeptest.Report(axes, uneventful(500), uneventful(400))
		if decision, _ := r.Decision(); decision != sweep.Undecided || !strings.Contains(doctest.Headline(t, r), key+" never acted, since") {
			t.Errorf("without the event: %s", doctest.Headline(t, r))
		}
		eventful := uneventful(400)
		act(eventful)
		if r := sweeptest.Report(axes, uneventful(500), eventful); !slices.Equal(r.Settings(0), []string{key + "=1"}) {
			t.Errorf("%s with the event in another cell: %s", key, doctest.Headline(t, r))
		}
	}
}

func TestNeverActed_needsMeasurement(t *testing.T) {
	t.Parallel()
	for name, hide := range map[string]func(*result.Result){
		"the count is null":  func(r *result.Result) { r.NotMeasured = []string{"messages.retries_scheduled"} },
		"a user's service":   func(r *result.Result) { r.Service = &result.UserService{} },
		"no handler is seen": func(r *result.Result) { r.Errors = nil },
	} {
		unknown := uneventful(400)
		hide(unknown)
		if r := sweeptest.Report([]profile.Axis{twoValues("topology.tiers")}, uneventful(500), unknown); len(r.NeverActed) > 0 {
			t.Errorf("%s: %s", name, doctest.Headline(t, r))
		}
	}
}

// recommendedInJSON also requires that the saved report gives the same headline.
func recommendedInJSON(t *testing.T, r *sweep.Report) map[string]string {
	t.Helper()
	var saved bytes.Buffer
	must.Do(t, r.JSON(&saved))
	if got := doctest.Headline(t, json.RawMessage(saved.Bytes())); got != doctest.Headline(t, r) {
		t.Errorf("the saved report says %q, want %q", got, doctest.Headline(t, r))
	}
	var answer struct{ Recommended map[string]string }
	must.Do(t, json.Unmarshal(saved.Bytes(), &answer))
	return answer.Recommended
}

func TestNeverActed_otherKeyIsStillChosen(t *testing.T) {
	t.Parallel()
	axes := []profile.Axis{twoValues("workers.count"), twoValues("topology.tiers")}
	r := sweeptest.Report(axes, uneventful(400), uneventful(400), uneventful(500), uneventful(500))
	if *r.Choice.RunnerUp > 1 {
		t.Fatalf("cells %d and %d meet in the final, but are the same setting", r.Choice.Best+1, *r.Choice.RunnerUp+1)
	}
	r.Choice.Final = &sweep.Final{Pairs: 6, Ratio: new(stats.Exactly(0.8)), Verdict: "worse"}
	if got, want := doctest.Headline(t, r), "RECOMMENDED  Use 2 workers, for 500 msg/s at a p99 latency of 20.0 ms"; got != want {
		t.Errorf("Headline = %q, want %q", got, want)
	}
	if got := recommendedInJSON(t, r); !maps.Equal(got, map[string]string{"workers.count": "2"}) {
		t.Errorf("recommended %v, want only workers.count", got)
	}
	if want := "topology.tiers never acted, since no message was retried; no value is recommended for it"; !strings.Contains(doctest.Text(t, r), want) {
		t.Errorf("Reasons = %q, want %q", doctest.Text(t, r), want)
	}
}

func TestSettings_omitKeyOfFeatureThatCellTurnsOff(t *testing.T) {
	t.Parallel()
	axes := []profile.Axis{{Key: "workers.breaker.enabled", Values: []string{"false", "true"}}, twoValues("workers.breaker.open_for")}
	runs := []*result.Result{uneventful(500), uneventful(500), uneventful(400), uneventful(400)}
	runs[0].Profile = []byte(`{}`)
	runs[1].Profile = []byte(`{}`)
	runs[3].Signals.BreakerOpens = 1
	r := sweeptest.Report(axes, runs...)
	if off, on := r.Settings(0), r.Settings(2); !slices.Equal(off, []string{"workers.breaker.enabled=false"}) || len(on) != 2 {
		t.Errorf("settings %q and %q, want open_for only with the breaker", off, on)
	}
}

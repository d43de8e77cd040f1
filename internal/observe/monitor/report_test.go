package monitor

import (
	"context"
	"maps"
	"testing"
	"time"

	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/latency"
	"spillway/internal/observe/ledger"
	"spillway/internal/observe/metrics"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// validMonitor returns a monitor without findings.
func validMonitor() *Monitor {
	m := &Monitor{
		signals: newSignals(noMessages, noMessages), Latencies: latency.NewSet(), probe: newProbe(probeConfig{}),
		cfg: Config{Base: event.NewClock(), Messages: ledger.New(nil, 0, 0), Profile: &profile.Profile{}},
	}
	for range 200 {
		m.Latencies.Confirm.Record(time.Millisecond)
	}
	return m
}

func TestReport_invalidMeasurements(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		spoil func(*Monitor)
		code  string
	}{
		"a valid run":                     {func(*Monitor) {}, ""},
		"a value above the range":         {func(m *Monitor) { m.Latencies.Sojourn.Record(2 * latency.Max) }, "recorder-overflow"},
		"too few samples":                 {func(m *Monitor) { m.Latencies = latency.NewSet() }, "too-few-samples"},
		"a wall clock that was set":       {func(m *Monitor) { setClock(m, -time.Hour) }, "clock-stepped"},
		"one that was set by very little": {func(m *Monitor) { setClock(m, 50*time.Millisecond) }, ""},
	} {
		m, f := validMonitor(), &validate.Findings{}
		tt.spoil(m)
		m.Report(&lifecycle.Facts{}, &result.Result{}, f)
		if found := f.All(); (len(found) > 0) != (tt.code != "") || (len(found) > 0 && found[0].Code != tt.code) {
			t.Errorf("%s: found %v, want %q", name, found, tt.code)
		}
	}
}

func TestReport_busyMachineOnlyWarns(t *testing.T) {
	t.Parallel()
	m, f, res := validMonitor(), &validate.Findings{BusyMachine: true}, &result.Result{}
	setClock(m, -time.Hour)
	m.Report(&lifecycle.Facts{}, res, f)
	if f.Decide(res, false); res.Verdict != result.Pass {
		t.Errorf("%s: %v", res.Verdict, res.Findings)
	}
	codes := map[string]result.Severity{}
	for _, found := range res.Findings {
		codes[found.Code] = found.Severity
		if !found.IsHostIssue() {
			t.Errorf("busy_machine downgrades %s, but OfMachine does not know it", found.Code)
		}
	}
	if want := (map[string]result.Severity{"clock-stepped": result.Warning}); !maps.Equal(codes, want) {
		t.Errorf("findings %v, want %v", codes, want)
	}
	m.Latencies = latency.NewSet()
	m.Report(&lifecycle.Facts{}, res, f)
	if f.Decide(res, false); res.Verdict != result.Invalid {
		t.Error("busy_machine also hides findings that are not about the machine")
	}
}

// setClock makes the probe take one sample with the wall clock off by the given time.
func setClock(m *Monitor, by time.Duration) {
	ctx, stop := context.WithCancel(context.Background())
	m.probe = newProbe(probeConfig{
		Base: m.cfg.Base, View: func(now time.Duration) ledger.View { return ledger.View{At: now} }, Listener: until(stop),
		Wall: func() time.Time { return m.cfg.Base.Wall(m.cfg.Base.Now() + by) }, // independent of the real wall clock
	})
	m.probe.Run(ctx)
}

// until is a listener that stops the probe at its first sample.
type until func()

func (stop until) ObserveView(ledger.View) { stop() }
func (until) ObserveDepths(depths)         {}

// An entry that result.json does not have would stay at 0 forever.
func TestMetrics_accountMatchesResult(t *testing.T) {
	t.Parallel()
	for _, entry := range metrics.AccountEntries() {
		if err := result.CheckPath("messages." + entry); err != nil {
			t.Error(err)
		}
	}
	for _, verdict := range metrics.Verdicts() {
		switch result.Verdict(verdict) {
		case result.Pass, result.Fail, result.Invalid, result.Interrupted:
		default:
			t.Errorf("%q is no verdict", verdict)
		}
	}
}

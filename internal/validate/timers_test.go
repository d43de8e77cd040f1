package validate

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

func TestUnscaledTimers(t *testing.T) {
	t.Parallel()
	const stop = profile.FaultPostgresStop
	for name, row := range map[string]struct {
		settings, topology, fault string
		change                    func(*result.Result)
		want                      string
	}{
		"defaults": {fault: stop},
		"max_age": {settings: `"retry": {"max_age": 300},`, fault: stop,
			want: "retry.max_age 5m was not shortened, and at full length would have parked messages that failed at an age of 8 min 30 s; set retry.max_age=3s"},
		"max_age that only the last delay exceeds": {settings: `"retry": {"max_age": 540},`, fault: stop},
		"max_age that is shortened already":        {settings: `"retry": {"max_age": 20},`, fault: stop},
		"max_age that has parked": {settings: `"retry": {"max_age": 300},`, fault: stop,
			change: func(r *result.Result) { r.Messages.ParkedByReason = map[string]int64{"age-exhausted": 1} }},
		"order.wait":      {fault: stop, change: func(r *result.Result) { r.Order = &result.Order{WaitedSecondsMax: 2} }, want: "set order.wait=600ms"},
		"handler_timeout": {fault: profile.FaultPostgresFreeze, want: "set workers.handler_timeout=100ms"},
		"heartbeat":       {fault: profile.FaultWorkersFreeze, want: "set workers.heartbeat=2s"},
		"shed_after": {fault: profile.FaultMemoryAlarm, change: func(r *result.Result) { r.Latency.ScheduleLag = &result.Latency{Max: 4} },
			want: "set load.shed_after=300ms"},
		"consumer_timeout": {topology: `"strategy": "sleep", "consumer_timeout": 60,`, fault: stop, want: "slept for 2 min 24 s; raise it, or shorten topology.tiers"},
		"parking_retention": {settings: `"redrive": {"rate": 10},`, topology: `"parking_retention": 600,`, fault: stop,
			change: func(r *result.Result) { r.OldestAge.Parking = &result.Age{Max: 9} }, want: "set topology.parking_retention=6s"},
		"inbox retention": {settings: `"inbox": {"retention": {"policy": "delete", "keep": 300}},`, fault: stop,
			change: func(r *result.Result) { r.Inbox.DuplicatesAbsorbed = 1 }, want: "inbox.retention.replay_horizon alike"},
		"the breaker's window": {settings: `"workers": {"breaker": {"enabled": true}},`, fault: stop, want: "set workers.breaker.window=800ms"},
		"the breaker's open_for": {settings: `"workers": {"breaker": {"enabled": true, "window": 1, "open_for": 30}},`, fault: stop,
			change: func(r *result.Result) { r.Signals.BreakerOpens = 1 }, want: "set workers.breaker.open_for=300ms"},
		"a hang": {settings: `"faults": [{"kind": "workers.slow", "for": 6, "delay": 60}],`, fault: profile.FaultWorkersSlow,
			want: "stands for 16 min 40 s at full length; run the whole fault with topology.time_scale=1, or simulate it with spillway plan --outage-of dependency"},
		"a quick refusal":  {settings: `"faults": [{"kind": "workers.fail", "for": 6, "fail": {"transient": 1, "time": 0.001}}],`, fault: profile.FaultWorkersFail},
		"the retry budget": {settings: `"retry": {"tokens": {"ratio": 0.1}},`, fault: stop, want: "raise topology.time_scale until the fault lasts 50s"},
		"max_length": {topology: `"max_length": 5000,`, fault: stop, change: func(r *result.Result) { r.OldestAge.Work = &result.Age{Max: 2} },
			want: "set topology.max_length=50"},
	} {
		r := &result.Result{Profile: json.RawMessage(`{` + row.settings + `"load": {"rate": 100}, "topology": {` + row.topology + `"tiers": [30, 120], "time_scale": 0.01}}`)}
		r.RetryStorm = result.Storm{Outcome: result.StormRecovered, SmoothedPerSecond: result.Number(500)}
		r.Faults, r.OldestAge.Unsettled = []result.Fault{{Kind: row.fault, EndSeconds: 6, Storm: &r.RetryStorm}}, &result.Age{Max: 7}
		r.Messages.RetriesScheduled, r.Messages.RetriesPerMessage = 400, map[string]int64{"6": 10}
		if row.change != nil {
			row.change(r)
		}
		var f Findings
		f.UnscaledTimers(r, profile.Recorded(r.Profile))
		r.Findings = f.All()
		if got := describe.Findings(r, result.CodeUnscaledTimer); len(got) != min(1, len(row.want)) || !strings.HasSuffix(strings.Join(got, ""), row.want) {
			t.Errorf("%s: got %q, want %q", name, got, row.want)
		}
	}
}

func TestUnscaledTimers_ofAServicesWorkQueue(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		timers result.WorkTimers
		waited float64
		want   string
	}{
		"no timers":            {waited: 6},
		"a TTL":                {result.WorkTimers{TTL: 5 * time.Minute}, 6, "expired messages that waited for 10 min 0 s; set its x-message-ttl to 3000 for this run"},
		"a long TTL":           {timers: result.WorkTimers{TTL: time.Hour}, waited: 6},
		"a wait without fault": {timers: result.WorkTimers{TTL: time.Minute}, waited: 1},
		"a short timeout":      {result.WorkTimers{ConsumerTimeout: 5 * time.Minute, LongestHold: 6 * time.Second}, 0, "set its x-consumer-timeout to 3000 for this run"},
		"the default timeout":  {result.WorkTimers{LongestHold: 20 * time.Second}, 0, "set its x-consumer-timeout to 18000 for this run"},
		"a queue without one":  {timers: result.WorkTimers{NoConsumerTimeout: true, LongestHold: 20 * time.Second}},
		"a hold within it":     {timers: result.WorkTimers{LongestHold: 6 * time.Second}},
	} {
		r := &result.Result{Profile: json.RawMessage(`{"service": {"queue": "work"}, "topology": {"time_scale": 0.01}}`)}
		r.Service = &result.UserService{Shortened: &result.ShortenedDelays{Work: row.timers}}
		r.Faults, r.OldestAge.Work = []result.Fault{{Kind: profile.FaultPostgresStop, EndSeconds: 6}}, &result.Age{Max: row.waited}
		var f Findings
		f.UnscaledTimers(r, profile.Recorded(r.Profile))
		r.Findings = f.All()
		if got := describe.Findings(r, result.CodeUnscaledTimer); len(got) != min(1, len(row.want)) || !strings.HasSuffix(strings.Join(got, ""), row.want) {
			t.Errorf("%s: got %q, want %q", name, got, row.want)
		}
	}
}

package trial_test

import (
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/trial"
)

func TestJudge_dependencyOutage(t *testing.T) {
	t.Parallel()
	type change = func(*result.Result)
	counted := func(name profile.Counter, n float64) change {
		return func(r *result.Result) { r.Faults[0].Evidence[name] = n }
	}
	left := func(n int64, queue, role string, codes ...string) change {
		return func(r *result.Result) {
			m := &r.Messages
			m.Applied, m.Queues = m.Applied-n, []result.QueueAtEnd{{Name: queue, Role: role, Messages: n}}
			if role == result.RoleParking {
				m.Parked, m.ParkedValid = n, &n
			} else {
				m.QueuedAtEnd, r.Drain = n, &result.Drain{IdleSeconds: 30, Waiting: n}
			}
			for _, code := range codes {
				r.Findings = append(r.Findings, result.Finding{Severity: result.Error, Code: code, What: code})
			}
		}
	}
	retried := func(held, wait float64) change {
		return func(r *result.Result) {
			later := result.ServiceRetry{MinHeldSeconds: held, MinWaitSeconds: wait}
			r.Service.Attempts = &result.ServiceAttempts{SuccessSeconds: new(0.02), Retries: []result.ServiceRetry{{}, later, later, later, later, later}}
		}
	}
	missed := func(effects int64) change {
		return func(r *result.Result) {
			r.Faults[0].Evidence, r.Service.Effects = nil, []result.Effects{{Source: profile.SourceHTTP, Total: effects}}
		}
	}
	for name, row := range map[string]struct {
		change change
		status trial.Status
		says   string
	}{
		"a sound service":          {counted("calls_refused", 90), trial.Pass, "90 calls refused in 3.0 s: nothing lost"},
		"a hot loop":               {counted("calls_looping", 1), trial.Fail, "1 call retried without a backoff"},
		"a copy to the work queue": {retried(0.05, 0.001), trial.Fail, "retried up to 6 times through the broker without a delay"},
		"a short TTL":              {retried(0.02, 0.3), trial.Pass, "nothing lost"},
		"a short countdown":        {retried(0.3, 0.001), trial.Pass, "nothing lost"},
		"calls without a message":  {counted("calls_unnamed", 20), trial.Pass, "loops not checked"},
		"parking in the outage":    {left(30, "error", result.RoleParking), trial.Pass, "30 valid messages parked in error"},
		"parking after the outage": {left(90, "error", result.RoleParking), trial.Fail, "after the dependency was back"},
		"a long retry delay":       {left(90, "retry.5m", result.RoleRetry), trial.Inconclusive, "90 messages still waited in retry.5m at the end: the retry delay outlasts the drill"},
		"a handler that sleeps":    {left(90, "work", result.RoleWork, result.CodePrefetchStalled), trial.Inconclusive, "outlasts the drill, or is stuck"},
		"a consumer that is gone":  {left(90, "work", result.RoleWork, result.CodeNoReconnect), trial.Fail, result.CodeNoReconnect},
		"no call in the outage":    {missed(100), trial.Inconclusive, "no call during the outage"},
		"no call at all":           {missed(0), trial.Skipped, "applied every message"},
	} {
		p, res := soundRun(false)
		p.Load.Rate, p.Faults = 10, []profile.Fault{{Kind: profile.FaultDependencyDown}}
		res.Messages.Parked, res.Faults[0].StartSeconds = 0, 1
		row.change(res)
		if j := trial.Judge(trial.Trial{Name: trial.DependencyOutage, Profile: p, Result: res}); j.Status != row.status || !strings.Contains(j.Summary, row.says) {
			t.Errorf("%s: %s, %q; want %s, %q", name, j.Status, j.Summary, row.status, row.says)
		}
	}
}

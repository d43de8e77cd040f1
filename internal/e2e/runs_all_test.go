//go:build all

package e2e

import "testing"

func TestOutage_breakerSavesAttempts(t *testing.T) {
	t.Parallel()
	args := append(outage("outage-breaker"), set("workers.breaker.open_for=7s", "workers.breaker.window=500ms")...) // longer than the outage: no probe in it
	r := runProfile(t, call{args: args, env: takeStack(t).env()}, 0)
	r.noErrors(t)
	if a := number(r.RetryStorm.Amplification); a < 1 || a >= 1.1 {
		t.Errorf("amplification is %v, want below 1.1", a)
	}
	if r.Signals.BreakerOpens < 1 || number(r.Signals.BreakerOpenSeconds) < 7 {
		t.Errorf("the breaker opened %d times for %v s, want 7 s", r.Signals.BreakerOpens, number(r.Signals.BreakerOpenSeconds))
	}
	m := r.Messages
	if m.Lost+m.Parked+m.QueuedAtEnd != 0 || m.Applied != 100*9 {
		t.Errorf("account %+v, want all of 900 applied", m)
	}
	noAttemptsWhileOpen(t, r)
}

// noAttemptsWhileOpen checks the seconds in which the breaker was continuously open. No handler may
// start in them, so the messages that finish or return from a retry are bounded by the handlers
// active when it opened. Unacked messages are bounded by the prefetch.
func noAttemptsWhileOpen(t *testing.T, r run) {
	t.Helper()
	rows := series(t, r)
	held, open, ended, returned := 0, 0, 0, 0
	for i, row := range rows {
		if i < 2 || row["breaker_state"] != "open" || rows[i-1]["breaker_state"] != "open" || rows[i-2]["breaker_state"] != "open" {
			continue
		}
		open++
		ended += atoi(t, row["applied"]) + atoi(t, row["retried"]) + atoi(t, row["parked"])
		returned += atoi(t, row["returned_from_retry"])
		unacked := atoi(t, row["unacked"])
		if unacked > prefetchOfAll {
			t.Errorf("at %s s %s messages are held, want at most %d", row["elapsed_seconds"], row["unacked"], prefetchOfAll)
		}
		held = max(held, unacked)
	}
	if max(ended, returned) > handlersOfAll {
		t.Errorf("with the breaker open %d messages were applied, retried or parked and %d came back, want at most the %d that were being handled",
			ended, returned, handlersOfAll)
	}
	if open == 0 || held == 0 { // a busy machine skips rows
		t.Errorf("open for %d whole seconds with %d held: the fault is missing", open, held)
	}
}

// Total prefetch and concurrency of the profile's two workers.
const (
	prefetchOfAll = 2 * 50
	handlersOfAll = 2 * 8
)

//go:build servers

package e2e

import (
	"slices"
	"strings"
	"testing"
)

// fourHandlers process at most 200 messages a second.
func fourHandlers(settings ...string) []string {
	return slices.Concat([]string{"run", "steady"}, set("thresholds=[]", "inbox.strategy=transaction", "workers.count=2", "workers.concurrency=2",
		"workers.prefetch=4", "workers.ack_batch=1", "workers.service.mean=20ms"), set(settings...))
}

// lacksFindings fails for each of the codes that the run has.
func (r run) lacksFindings(t *testing.T, codes ...string) {
	t.Helper()
	for _, f := range r.Findings {
		if slices.Contains(codes, f.Code) {
			t.Errorf("unexpected finding %+v", f)
		}
	}
}

func TestBacklog_aloneEndsWhenDrained(t *testing.T) {
	t.Parallel()
	for _, processes := range []string{"0", "2"} {
		t.Run(processes+" processes", func(t *testing.T) {
			t.Parallel()
			r := runProfile(t, sharedServers(t).call(fourHandlers("load.backlog=200", "load.rate=0", "load.duration=1h", "workers.processes="+processes)...), 0)
			r.noErrors(t)
			r.lacksFindings(t, "generator-lagged", "publisher-slow", "fell-behind", "not-drained")
			b := r.Backlog
			if m := r.Messages; m.Offered != 200 || m.Applied != 200 || b.Messages != 200 {
				t.Fatalf("account %+v, backlog %+v; want 200 of each", m, b)
			}
			if number(b.DrainSeconds) < 0.9 || number(b.DrainPerSecond) != 200/number(b.DrainSeconds) || b.OutlastedLoad {
				t.Errorf("drained in %v s at %v/s; the handlers need 1 s", number(b.DrainSeconds), number(b.DrainPerSecond))
			}
			if age := r.OldestAge.Unsettled; age.End != 0 {
				t.Errorf("the oldest message is %v s old at the end, but none is left", age.End)
			}
			if !strings.Contains(r.stdout, "drained in ") || r.Latency.Confirm.Count != 200 {
				t.Errorf("want the drain time, and the confirm latencies of the backlog:\n%s", r.stdout)
			}
		})
	}
}

func TestBacklog_notDrainedIsNull(t *testing.T) {
	t.Parallel()
	args := fourHandlers("load.backlog=2000", "load.rate=0", "load.duration=300ms", "drain.timeout=100ms", "expect.queued=any")
	r := runProfile(t, sharedServers(t).call(args...), 0)
	if m, b := r.Messages, r.Backlog; m.Applied+m.QueuedAtEnd != 2000 || b.DrainSeconds != nil || b.DrainPerSecond != nil {
		t.Errorf("account %+v, backlog %+v", m, b)
	}
	if !strings.Contains(r.stdout, "2,000 messages, not drained when the run ended") {
		t.Error(r.stdout)
	}
}

// poolBacklog returns a call whose handlers drain a backlog of 400 messages as fast as the pool allows.
func poolBacklog(t *testing.T, settings ...string) call {
	t.Helper()
	return sharedServers(t).call(fourHandlers(append(settings, "load.backlog=400", "load.rate=0", "load.duration=1s", "workers.service.mean=0s")...)...)
}

func (r run) checkPoolWait(t *testing.T) {
	t.Helper()
	r.noErrors(t)
	if wait := number(r.Signals.PoolWaitSeconds); r.Messages.Applied != 400 || wait < 0.02 {
		t.Errorf("%d applied after %v s of waiting for connections", r.Messages.Applied, wait)
	}
}

func TestPoolSize_handlersWait(t *testing.T) {
	t.Parallel()
	for _, processes := range []string{"0", "2"} {
		t.Run(processes+" processes", func(t *testing.T) {
			t.Parallel()
			runProfile(t, poolBacklog(t, "workers.pool_size=1", "workers.processes="+processes), 0).checkPoolWait(t)
		})
	}
}

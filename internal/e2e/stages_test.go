//go:build servers

package e2e

import (
	"math"
	"slices"
	"strings"
	"testing"
)

// stageArgs are the arguments of 3 s at 60 messages a second, for one worker with 8 handlers of 20 ms.
func stageArgs(sets ...string) []string {
	return slices.Concat([]string{"run", "steady", "-r", "60", "-z", "3s"}, set(
		"thresholds=[]", "inbox.strategy=statement", "workers.count=1", "workers.concurrency=8", "workers.prefetch=8", "workers.ack_batch=1",
		"workers.service.mean=20ms",
	), set(sets...))
}

// checkStagesAddUp compares the stages with the sojourn time, whose histogram has three digits.
func (r run) checkStagesAddUp(t *testing.T) {
	t.Helper()
	sum := 0.0
	for _, stage := range r.Stages.List() {
		if stage.Seconds != nil {
			if sum += *stage.Seconds; *stage.Seconds < 0 {
				t.Errorf("stage %s is %v", stage.Key, *stage.Seconds)
			}
		}
	}
	if want := r.Latency.Sojourn; r.Stages.Messages != want.Count || math.Abs(sum-want.Mean) > 0.001*want.Mean+1e-5 || math.Abs(sum-*r.Stages.Total) > 1e-5 {
		t.Errorf("the stages of %d messages add up to %v s, total %v; the sojourn of %d is %v s", r.Stages.Messages, sum, *r.Stages.Total, want.Count, want.Mean)
	}
}

// atLeast checks lower bounds, which a busy machine cannot break. Since stages add up, time in the
// right one is not in another.
func (r run) atLeast(t *testing.T, bounds map[string]float64) {
	t.Helper()
	for path, want := range bounds {
		if got, ok, err := r.Lookup(path); !ok || got < want {
			t.Errorf("%s = %v (known: %v, %v), want at least %v\n%s", path, got, ok, err, want, r.stdout)
		}
	}
}

func TestStages_builtInWorkers(t *testing.T) {
	t.Parallel()
	const s, u = "stages_seconds.", "utilization."
	for name, c := range map[string]struct {
		sets    []string
		atLeast map[string]float64
	}{
		"distant servers": {
			[]string{"network.database_delay=30ms", "network.broker_delay=40ms", "workers.prefetch=64"},
			map[string]float64{s + "broker": 0.038, s + "handler": 0.02, s + "database": 0.029, u + "database_round_trip_seconds": 0.029, u + "confirm_window": 1e-6},
		},
		"one handler with a large prefetch": {
			[]string{"workers.concurrency=1", "workers.prefetch=200", "workers.service.mean=25ms"},
			map[string]float64{s + "prefetch": 0.1, u + "handlers": 0.2, u + "prefetch": 0.01},
		},
		"prefetch of one": {
			[]string{"workers.concurrency=1", "workers.prefetch=1", "workers.service.mean=25ms"},
			map[string]float64{s + "ready": 0.1, u + "ready_mean": 0},
		},
		"rate limit in another process": {[]string{"workers.processes=1", "workers.rate_limit=40"}, map[string]float64{s + "admission": 0.05, u + "admission": 0.1}},
		"small pool": {
			[]string{"workers.pool_size=1", "network.database_delay=25ms"},
			map[string]float64{s + "pool": 0.05, s + "database": 0.024, u + "pool": 0.2, u + "pool_wait": 0.2},
		},
		"batches from an outbox": {
			[]string{"publish.mode=outbox", "inbox.strategy=batch", "inbox.batch.linger=40ms"},
			map[string]float64{s + "before_publish": 1e-4, s + "pool": 0.01, u + "relay": 0, u + "pool": 0},
		},
		"retries": {
			[]string{"workers.fail.transient=0.3", "topology.tiers=[300ms]", "topology.jitter=false", "expect.parked=any"},
			map[string]float64{s + "retry_delay": 0.05, u + "retries": 0.05},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := runProfile(t, call{args: stageArgs(c.sets...), env: sharedServers(t).env()}, 0)
			r.checkStagesAddUp(t)
			r.atLeast(t, c.atLeast)
			if retries := r.Messages.RetriesScheduled; retries == 0 && *r.Stages.RetryDelay+*r.Stages.Unseen > 1e-6 {
				t.Errorf("retry delay %v s and %v s unseen, without a retry", *r.Stages.RetryDelay, *r.Stages.Unseen)
			}
			if r.Utilization.DatabaseWaits == nil || !strings.Contains(r.stdout, " from due to done, on average") {
				t.Errorf("wait events or stages are missing:\n%s", r.stdout)
			}
		})
	}
}

func TestStages_userService(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"wire", "outside"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			r := runObserved(t, "", 0, "service.observe="+mode)
			r.checkStagesAddUp(t)
			r.atLeast(t, map[string]float64{"stages_seconds.broker": 1e-5, "stages_seconds.unseen": 0, "utilization.database_round_trip_seconds": 1e-6})
			s, u, wire := r.Stages, r.Utilization, mode == "wire"
			if s.Handler != nil || s.Database != nil || u.Handlers != nil || (s.Ready != nil) != wire || (u.Prefetch != nil) != wire || u.DatabaseWaits == nil {
				t.Errorf("stages %+v, utilization %+v; want no handlers, wait events, and queue and prefetch only on the wire", s, u)
			}
		})
	}
}

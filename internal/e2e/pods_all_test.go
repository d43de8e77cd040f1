//go:build all

package e2e

import (
	"strings"
	"testing"

	"spillway/internal/result"
)

// The limits in these tests follow from timers, so a busy machine can only lower a rate.

func runPods(t *testing.T, sets ...string) run {
	t.Helper()
	s := sharedServers(t)
	skipSlot(t) // at most 80 messages a second
	plain := set("load={rate: 40, warmup: 0s, duration: 4s}", "faults=[]", "thresholds=[]", "expect.parked=any")
	return runProfile(t, s.call(append(append([]string{"run", "slow-worker"}, plain...), set(sets...)...)...), 0)
}

func TestWorker_hasItsOwnBreakerInAnyProcess(t *testing.T) {
	t.Parallel()
	for _, processes := range []string{"0", "2"} {
		t.Run(processes, func(t *testing.T) {
			t.Parallel()
			// Each of 4 workers makes at most 10 calls of 400 ms in the window, and all together 40.
			pods := []string{
				"workers={count: 4, concurrency: 1, prefetch: 1, processes: " + processes + ", fail: {transient: 1, time: 400ms}}",
				"load={rate: 20, duration: 2s}", "retry.attempts=1", "workers.breaker={enabled: true, window: 3900ms, open_for: 100ms}",
			}
			if r := runPods(t, append(pods, "workers.breaker.min_samples=11")...); r.Signals.BreakerOpens != 0 {
				t.Errorf("a breaker has counted the calls of other workers:\n%s", r.stdout)
			}
			if r := runPods(t, append(pods, "workers.breaker.min_samples=2")...); r.Signals.BreakerOpens < 4 {
				t.Errorf("%d openings, want one of each worker at least:\n%s", r.Signals.BreakerOpens, r.stdout)
			}
		})
	}
}

func TestConnections_limitEachWorker(t *testing.T) {
	t.Parallel()
	for _, more := range []string{"workers.processes=0", "workers.processes=3", "workers.batch.size=1"} {
		t.Run(more, func(t *testing.T) {
			t.Parallel()
			r := runPods(t, "load.rate=60", "workers.prefetch=12", "workers.connections=1", "workers.service.database=100ms", more)
			const ofOnePool, ofThreePools = 10, 30 // msg/s
			if rate := number(r.Rates.Applied); rate > ofThreePools || rate <= ofOnePool || number(r.Signals.PoolWaitSeconds) < 1 {
				t.Errorf("%v msg/s, want up to %d, and waits for a connection:\n%s", rate, ofThreePools, r.stdout)
			}
			if b := r.Bottleneck; b.Name != result.BottleneckPool || !strings.Contains(r.stdout, "workers.connections=") {
				t.Errorf("got %v", b)
			}
		})
	}
}

func TestSlowWorker_holdsItsPrefetchAlsoInAnOutage(t *testing.T) {
	t.Parallel()
	r := runPods(t, "load.rate=80", "workers.processes=2", "workers.prefetch=20", "topology.tiers=[200ms]", "faults=["+
		"{kind: workers.slow, workers: 1, factor: 10, from: 0s, for: 4s}, {kind: workers.fail, from: 1s, for: 1s, fail: {transient: 0.5}}]")
	slow, fast := r.PerWorker.Idlest, r.PerWorker.Busiest
	if slow.Index != 0 || slow.Handled > 6*4 || slow.Held < 10 || fast.Handled < 2*slow.Handled {
		t.Errorf("the slow worker has %+v, and the busiest %+v", slow, fast)
	}
	faults := result.FaultsWorstFirst(r.Result)
	outage, standing := faults[0], faults[1]
	if outage.Evidence["simulated_failures"] == 0 || outage.Storm == nil || outage.Storm.Outcome != r.RetryStorm.Outcome {
		t.Errorf("the outage is %+v, and the run's storm %+v", outage, r.RetryStorm)
	}
	if slowed := standing.Evidence["calls_slowed"]; slowed == 0 || slowed > 6*5 || standing.Workers != 1 || standing.IsDisruption() {
		t.Errorf("the fault of the slow worker is %+v", standing)
	}
}

func TestHotKey_saturatesOneShard(t *testing.T) {
	t.Parallel()
	r := runPods(t, "load.rate=25", "load.hot_key_share=0.7", "load.aggregates={versions: 2, open: 1}", "order={policy: sharded, shards: 3}",
		"workers.concurrency=1", "workers.service.mean=100ms")
	if b := r.Bottleneck; b.Name != result.BottleneckMessageKeys || len(b.Set) > 0 || r.PerWorker.Idlest.Handled > 15 {
		t.Errorf("got %v, with %+v", b, r.PerWorker)
	}
}

func TestClassRateLimit_holdsUpOthersUnlessItHasItsOwnQueue(t *testing.T) {
	t.Parallel()
	limited := []string{"load.duration=6s", "load.classes=[{name: sms, rate_limit: 3}, {name: mail}]", "workers.prefetch=6", "workers.service.mean=10ms"}
	shared := runPods(t, limited...)
	if b := shared.Bottleneck; b.Name != result.BottleneckRateLimit || len(b.Set) != 1 || shared.Classes["mail"].Latency.Sojourn.Max < 2 {
		t.Fatalf("got %v:\n%s", b, shared.stdout)
	}

	own := runPods(t, append(limited, shared.Bottleneck.Set...)...)
	sms, mail := own.Classes["sms"], own.Classes["mail"]
	if rate := number(sms.Rates.Applied); rate > 3*3+0.5 || 4*mail.Latency.Sojourn.Mean > sms.Latency.Sojourn.Mean {
		t.Errorf("sms has %v msg/s, want at most 9, and no wait for mail:\n%s", rate, own.stdout)
	}
}

//go:build all

package e2e

import (
	"slices"
	"testing"
)

func TestBacklog_loadAndFaultsStartWithTheConsumers(t *testing.T) {
	t.Parallel()
	// A window of 1 makes publishing the backlog take a while.
	args := fourHandlers("load.backlog=200", "load.rate=25", "load.duration=4s", "load.confirm_window=1", "network.broker_delay=5ms", "topology.tiers=[100ms]",
		"load.shed_after=3m", "drain.timeout=3m", "retry.attempts=50", "faults=[{kind: workers.fail, from: 500ms, for: 3s, fail: {transient: 0.3}}]")
	r := runProfile(t, sharedServers(t).call(args...), 0)
	r.noErrors(t)
	b := r.Backlog
	if m := r.Messages; m.Offered != 300 || m.Applied != 300 || r.Latency.Confirm.Count != 100 {
		t.Fatalf("account %+v with %d confirm latencies; want 300 and 100", m, r.Latency.Confirm.Count)
	}
	if b.FillSeconds < 1 || number(b.DrainSeconds) < 1 || number(b.ProcessedPerSecond) <= number(b.DrainPerSecond) {
		t.Errorf("filled in %v s, drained in %v s at %v/s, %v/s processed", b.FillSeconds, number(b.DrainSeconds), number(b.DrainPerSecond), number(b.ProcessedPerSecond))
	}
	if s := r.Stages; number(s.Ready) <= number(s.Broker) {
		t.Errorf("%v s ready and %v s in the broker; a backlog waits in the queue", number(s.Ready), number(s.Broker))
	}
	load := r.Phases[1]
	if load.Name != "load" || load.StartSeconds < 0.5+b.FillSeconds || load.EndSeconds-load.StartSeconds < 3.9 || r.Faults[0].StartSeconds < load.StartSeconds+0.499 {
		t.Errorf("phases %+v, fault at %v s; want both after the backlog", r.Phases, r.Faults[0].StartSeconds)
	}
	for _, row := range series(t, r) {
		if row["phase"] == "warm-up" && row["delivered"] != "0" {
			t.Errorf("deliveries while the backlog was published: %v", row)
		}
	}
}

func TestBacklog_ofAService(t *testing.T) {
	t.Parallel()
	args, _ := shortExample(t)
	r := runProfile(t, sharedServers(t).call(slices.Concat(args, set("load.backlog=300", "thresholds=[]"))...), 0)
	r.noErrors(t)
	r.lacksFindings(t, "service-ended", "wire-incomplete")
	if m, b := r.Messages, r.Backlog; m.Offered != 450 || m.Applied != 450 || b.Messages != 300 || b.DrainSeconds == nil {
		t.Errorf("account %+v, backlog %+v", m, b)
	}
}

func TestPoolSqueeze_handlersWait(t *testing.T) {
	t.Parallel()
	c := poolBacklog(t, "workers.pool_size=4", "faults=[{kind: postgres.pool-squeeze, from: 0s, for: "+endless+"}]")
	r := runUntil(t, c, func(p *process) { p.awaitMetric("spillway_handled_total", `result="applied"`, 400) })
	r.checkPoolWait(t)
	if waits := r.evidence(t, "postgres.pool-squeeze", "pool_waits"); waits < 1 {
		t.Errorf("%v handlers waited during the fault", waits)
	}
}

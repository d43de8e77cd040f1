//go:build all

package e2e

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/report/rundoc"
	"spillway/internal/result"
)

// faultProfile returns a profile with a load and faults. It sheds no message while a server is slow
// to recover.
func faultProfile(load string, faults ...string) string {
	return fmt.Sprintf(`name: broken
load: {%s, warmup: 0s, shed_after: 3m}
inbox: {strategy: batch}
workers: {prefetch: 128, concurrency: 64, ack_batch: 32}
topology: {time_scale: 0.02, jitter: false}
drain: {timeout: 3m}
faults: [%s]
`, load, strings.Join(faults, ", "))
}

// runWithServerFaults offers 100 msg/s to an exclusive stack until all faults are healed. No
// message may be lost or applied twice, and each fault must have evidence of an effect.
func runWithServerFaults(t *testing.T, faults []string, args ...string) run {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "out")
	args = slices.Concat([]string{"run", "-", "-o", dir}, busy, args)
	p := start(t, call{args: args, env: takeStack(t).env(), stdin: faultProfile("rate: 100, duration: 10m", faults...)})
	p.interruptWhenHealed(len(faults))
	r := readRun(t, p.wait(), dir, 130)
	r.checkNoLoss(t)
	if len(r.Faults) != len(faults) {
		t.Errorf("%d faults of %d were carried out", len(r.Faults), len(faults))
	}
	return r
}

func (r run) checkNoLoss(t *testing.T) {
	t.Helper()
	r.noErrors(t)
	m := r.Messages
	if m.Offered == 0 || m.Lost != 0 || m.DuplicateEffects != 0 || m.MissingEffects != 0 || m.Confirmed != m.Offered || m.Applied+m.Parked != m.Offered {
		t.Errorf("account %+v", m)
	}
	for _, f := range r.Faults {
		t.Logf("%s from %.1f to %.1f s: %v", f.Kind, f.StartSeconds, f.EndSeconds, f.Evidence)
	}
}

// fault returns the run's only fault of a kind.
func (r run) fault(t *testing.T, kind string) result.Fault {
	t.Helper()
	i := slices.IndexFunc(r.Faults, func(f result.Fault) bool { return f.Kind == kind })
	if i < 0 {
		t.Fatalf("there was no %s: %+v", kind, r.Faults)
	}
	return r.Faults[i]
}

// evidence returns one evidence value of the run's fault of a kind.
func (r run) evidence(t *testing.T, kind, mark string) float64 {
	t.Helper()
	return r.fault(t, kind).Evidence[profile.Counter(mark)]
}

// quantile reads a latency, and fails the test if it has no samples.
func quantile(t *testing.T, s *result.Latency, of func(*result.Latency) float64) float64 {
	t.Helper()
	if s == nil {
		t.Fatal("a latency has no samples")
	}
	return of(s)
}

func p99(l *result.Latency) float64 { return l.P99 }

// The broker is frozen for 3 s of 12. Only 3 of 1,200 messages are in flight, so they stay beyond
// p99, even with a few stalls of the machine. Messages due during the freeze wait unsent: that
// shows in the latency from the due time, but not in the latency from sending. Afterwards they
// catch up within the rate limit.
func TestFaults_frozenBrokerShowsInAcceptanceLatency(t *testing.T) {
	t.Parallel()
	profile := faultProfile("rate: 100, duration: 12s, confirm_window: 3", "{kind: broker.freeze, from: 3s, for: 3s}")
	r := runProfile(t, call{args: []string{"run", "-"}, env: takeStack(t).env(), stdin: profile}, 0)
	r.checkNoLoss(t)
	acceptance, confirm := quantile(t, r.Latency.Acceptance, p99), quantile(t, r.Latency.Confirm, p99)
	if acceptance < 2.5 || confirm > acceptance/2 { // a busy machine adds to both
		t.Errorf("p99 of acceptance is %v s and of confirm %v s, want at least 2.5 s, and much less", acceptance, confirm)
	}
	if silent := r.evidence(t, "broker.freeze", "silent_seconds"); silent < 2.5 {
		t.Errorf("silent for %v s, want about 3", silent)
	}
	// Late messages are sent at 125 % of the offered rate.
	if each := r.Publish.SentEachSecond; len(each) < 10 || slices.Max(each) > 100*5/4+10 {
		t.Errorf("in the seconds of the load %v messages were sent, want 125 at most, and some that had waited for the broker", each)
	}
}

// The memory alarm is followed by the disk alarm, and the run must terminate.
func TestFaults_alarmBlocksAndLosesNothing(t *testing.T) {
	t.Parallel()
	r := runWithServerFaults(t, []string{"{kind: broker.memory-alarm, from: 500ms, for: 3s}", "{kind: broker.disk-alarm, from: 4s, for: 3s}"})
	for _, kind := range []string{"broker.memory-alarm", "broker.disk-alarm"} {
		f := r.fault(t, kind)
		if blocked := f.Evidence["blocked_seconds"]; blocked < 1 || blocked > f.EndSeconds-f.StartSeconds {
			t.Errorf("%s: blocked for %v s of %v s, want about 3", kind, blocked, f.EndSeconds-f.StartSeconds)
		}
	}
	if blocked := r.Signals.BlockedMessages; blocked == nil || *blocked == 0 || *blocked >= r.Messages.Offered || !strings.Contains(rundoc.BackpressureText(r.Result), "messages blocked for") {
		t.Errorf("of %d messages: %s", r.Messages.Offered, rundoc.BackpressureText(r.Result))
	}
}

// The broker closes the connections several times. Messages whose confirm was lost are republished
// with the same id. Those whose ack was lost are redelivered without effect, and count towards the
// delivery limit. The broker delay ensures that both cases occur. The virtual host is shared, so
// only their names identify the run's connections.
func TestFaults_closedConnectionsLoseNothing(t *testing.T) {
	t.Parallel()
	r := runWithServerFaults(t, []string{"{kind: broker.close-connections, from: 500ms, for: 6s, times: 5}"}, set("expect.parked=0", "network.broker_delay=20ms", "topology.isolation=prefix")...)
	rounds, reconnects := r.evidence(t, "broker.close-connections", "rounds"), r.evidence(t, "broker.close-connections", "reconnects")
	if rounds != 5 || reconnects < 10 { // publisher, 2 workers and republisher per round, less those still reconnecting
		t.Errorf("%v rounds and %v reconnects, want 5 and at least 10", rounds, reconnects)
	}
	m := r.Messages
	if m.Republished == 0 || m.Redelivered == 0 {
		t.Errorf("%d messages were published again and %d delivered again: what is broken in flight is neither", m.Republished, m.Redelivered)
	}
	if unknown := r.Signals.Unknowns; unknown == 0 || m.Republished != unknown+r.Signals.Nacks {
		t.Errorf("%d publishes without an answer and %d refused, %d published again; want one for each", unknown, r.Signals.Nacks, m.Republished)
	}
}

func TestFaults_stoppedOrFrozenServersLoseNothing(t *testing.T) {
	t.Parallel()
	r := runWithServerFaults(t, []string{
		"{kind: postgres.freeze, from: 1s, for: 2s}", "{kind: postgres.stop, from: 4s, for: 1s}", "{kind: broker.restart, from: 6s, for: 1s}",
	})
	for _, kind := range []string{"postgres.freeze", "broker.restart"} {
		if silent := r.evidence(t, kind, "silent_seconds"); silent < 1 {
			t.Errorf("%s: the server was silent for %v s, want 1 and more", kind, silent)
		}
	}
}

// The run starts three nodes, each with publishers and workers. The majority and the new leader
// continue, and publishes held by the minority are settled later. The test is not parallel, because
// three brokers saturate a small machine.
func TestCluster_survivesPartitionAndLeaderLoss(t *testing.T) { //nolint:paralleltest // see above
	breakCluster(t, []string{"{kind: broker.partition, from: 1s, for: 4s}", "{kind: broker.leader-loss, from: 5s, for: 4s}"})
}

// The leader is down for less than the 4 to 9 s that an election takes, and is restarted only after
// the election. No publish is accepted meanwhile.
func TestCluster_jetStreamSurvivesLeaderLoss(t *testing.T) {
	t.Parallel()
	r := breakCluster(t, []string{"{kind: broker.leader-loss, from: 1s, for: 2s}"}, set("broker=jetstream", "workers.fail.transient=0.05", "topology.time_scale=0.1")...)
	if silent := r.evidence(t, "broker.leader-loss", "silent_seconds"); silent < 1 {
		t.Errorf("publishing stood still for %v s, want seconds", silent)
	}
	if r.Messages.RetriesScheduled == 0 {
		t.Error("no message has waited for a retry")
	}
}

func TestCluster_jetStreamSurvivesTheLossOfAFollower(t *testing.T) {
	t.Parallel()
	breakCluster(t, []string{"{kind: broker.node-kill, from: 1s, for: 2s}"}, set("broker=jetstream")...)
}

// breakCluster runs faults on a private three-node cluster until all are healed. Nothing may be
// lost, and each fault that hits the leader must change it.
func breakCluster(t *testing.T, faults []string, args ...string) run {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "out")
	args = slices.Concat([]string{"run", "-", "-o", dir}, busy, sourceFlags(), args)
	p := start(t, call{args: args, env: []string{"XDG_CACHE_HOME=" + shortTempDir(t)}, stdin: fmt.Sprintf(`name: cluster
load: {rate: 60, duration: 10m, publishers: 3, shed_after: 3m}
workers: {count: 3, heartbeat: 2s}
topology: {nodes: 3, delivery_limit: -1, jitter: false}
faults: [%s]
`, strings.Join(faults, ", "))})
	p.interruptWhenHealed(len(faults))
	r := readRun(t, p.wait(), dir, 130)
	r.checkNoLoss(t)
	if r.Messages.Parked != 0 {
		t.Errorf("%d messages are parked", r.Messages.Parked)
	}
	if len(r.Faults) != len(faults) {
		t.Errorf("%d faults of %d were carried out", len(r.Faults), len(faults))
	}
	for _, f := range r.Faults {
		if missing := f.Evidence["nodes_missing"]; missing != 1 {
			t.Errorf("%s: %v nodes were missing, want 1", f.Kind, missing)
		}
		if changes := f.Evidence["leader_changes"]; changes != 1 && f.Kind != profile.FaultNodeKill {
			t.Errorf("%s: the leader changed %v times, want 1", f.Kind, changes)
		}
	}
	if nodes := r.Environment.Broker.Nodes; nodes == nil || *nodes != 3 {
		t.Errorf("nodes %v, want 3", nodes)
	}
	return r
}

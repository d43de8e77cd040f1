//go:build linux && all

package e2e

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"spillway/internal/profile"
)

// runWithSharedFaults runs a profile whose faults are safe on the shared servers, until that many are
// healed. It checks that each fault reports only the evidence that its kind declares.
func runWithSharedFaults(t *testing.T, faults int, text string) run {
	t.Helper()
	s := sharedServers(t)
	stdin := "name: harassed\ntopology: {time_scale: 0.02, jitter: false}\n" + text
	r := runUntil(t, call{args: []string{"run", "-"}, env: s.env(), stdin: stdin}, func(p *process) { p.awaitHealed(faults) })
	r.noErrors(t)
	s.checkCleanedUp(t, r.Run.ID)
	if r.Messages.DuplicateEffects+r.Messages.MissingEffects != 0 {
		t.Errorf("account %+v", r.Messages)
	}
	for _, f := range r.Faults {
		t.Logf("%s from %.1f to %.1f s: %v", f.Kind, f.StartSeconds, f.EndSeconds, f.Evidence)
		i := slices.IndexFunc(profile.FaultKinds(), func(k profile.FaultKind) bool { return k.Name == f.Kind })
		known := func(name profile.Counter) bool {
			return slices.ContainsFunc(profile.FaultKinds()[i].Evidence, func(m profile.Evidence) bool { return m.Name == name })
		}
		for name := range f.Evidence {
			if !known(name) {
				t.Errorf("%s has the mark %q, of which its row knows nothing", f.Kind, name)
			}
		}
	}
	return r
}

// Messages must arrive in bursts: a lone message would find the only connection idle.
func TestFaults_databaseContentionLosesNothing(t *testing.T) {
	t.Parallel()
	r := runWithSharedFaults(t, 3, `load: {rate: 300, warmup: 0s, arrivals: poisson, sku_draw: {hot_share: 0.2}}
faults:
  - {kind: postgres.pool-squeeze, from: 500ms, for: 1500ms}
  - {kind: postgres.held-snapshot, from: 3s, for: 1500ms}
  - {kind: postgres.row-lock, from: 6s, for: 1500ms}
`)
	if m := r.Messages; m.Lost != 0 || m.Applied != m.Offered {
		t.Errorf("account %+v", m)
	}
	for _, mark := range [][2]string{
		{"postgres.pool-squeeze", "pool_waits"}, {"postgres.held-snapshot", "horizon_transactions"},
		{"postgres.held-snapshot", "dead_tuples"}, {"postgres.row-lock", "sessions_waiting"},
	} {
		if n := r.evidence(t, mark[0], mark[1]); n < 1 {
			t.Errorf("%s: %s is %v", mark[0], mark[1], n)
		}
	}
}

func TestFaults_brokenTopologyLosesNothing(t *testing.T) {
	t.Parallel()
	r := runWithSharedFaults(t, 3, `load: {rate: 60, warmup: 0s, bad: [{kind: bad-json, share: 0.2}]}
faults:
  - {kind: topology.binding-removed, from: 500ms, for: 3s}
  - {kind: topology.parking-unavailable, from: 5s, for: 4s}
  - {kind: topology.parking-unavailable, from: 10s, for: 4s, by: length}
expect: {confirmed_shortage: any}
`)
	m := r.Messages
	if m.Lost != 0 || m.Returned == 0 || m.Confirmed+m.Returned != m.Offered || m.Applied+m.Parked != m.Confirmed {
		t.Errorf("account %+v, want returned ones and all others applied or parked", m)
	}
	if n := r.evidence(t, "topology.binding-removed", "returned"); n != float64(m.Returned) {
		t.Errorf("%v returned in the window, %d in all", n, m.Returned)
	}
	for _, f := range r.Faults[1:] {
		if f.Evidence["copies_refused"] < 1 {
			t.Errorf("%s left %v", f.Kind, f.Evidence)
		}
	}
}

// This loss is the broker's behaviour, so the profile expects it and the account must detect it.
func TestFaults_removedPolicyLosesRetries(t *testing.T) {
	t.Parallel()
	r := runWithSharedFaults(t, 1, `load: {rate: 60, warmup: 0s}
workers: {fail: {transient: 0.5}} # there are always some in the tiers
drain: {timeout: 8s}
faults: [{kind: topology.policy-removed, from: 2s, for: 4s}]
expect: {lost: 500, queued: any, confirmed_shortage: any} # on a busy machine the drain may end before the last confirm
`)
	m := r.Messages
	if found := m.Applied + m.Parked + m.QueuedAtEnd + m.Lost; m.Lost == 0 || m.QueuedAtEnd == 0 || found < m.Confirmed || found > m.Offered {
		t.Errorf("account %+v, want some lost and some stranded", m)
	}
	if n := r.evidence(t, "topology.policy-removed", "overdue_retries"); n < 1 {
		t.Errorf("%v retries were overdue", n)
	}
}

// The faults also reset the event relays' connections and delay their claims.
func TestFaults_badNetworkLosesNothing(t *testing.T) {
	t.Parallel()
	r := runWithSharedFaults(t, 8, `load: {rate: 100, warmup: 0s}
workers: {fail: {refused: 0.3}}
inbox: {events: {batch: 16}}
faults:
  - {kind: network.delay, from: 500ms, for: 1s, delay: 200ms}
  - {kind: network.delay, from: 500ms, for: 1s, delay: 200ms, target: database}
  - {kind: network.jitter, from: 3s, for: 1s}
  - {kind: network.jitter, from: 3s, for: 1s, target: database}
  - {kind: network.bandwidth, from: 5500ms, for: 1500ms, bandwidth: 16384}
  - {kind: network.bandwidth, from: 5500ms, for: 1500ms, target: database, bandwidth: 4096}
  - {kind: network.reset, from: 9s, for: 1s}
  - {kind: network.reset, from: 11500ms, for: 1s, target: database}
`)
	e, m := r.Inbox.Events, r.Messages
	if m.Lost != 0 || m.Applied+m.Refused != m.Offered || m.Confirmed != m.Offered {
		t.Errorf("account %+v", m)
	}
	if e == nil || m.Refused == 0 || e.Refused != m.Refused || e.Rows != e.Refused || e.Distinct != e.Rows || e.Unsent != 0 {
		t.Errorf("%d refused, events %+v; want one for each", m.Refused, e)
	}
	for _, f := range r.Faults {
		if strings.HasPrefix(f.Kind, "network.") && f.Kind != "network.reset" && f.Evidence["slow_answers"] < 1 {
			t.Errorf("%s left %v", f.Kind, f.Evidence)
		}
	}
	if len(r.Faults) != 8 || r.Signals.Reconnects < 1 {
		t.Errorf("%d faults, %d reconnects", len(r.Faults), r.Signals.Reconnects)
	}
}

func TestFaults_killedBrokerKeepsConfirmedMessages(t *testing.T) {
	t.Parallel()
	r := runWithServerFaults(t, []string{"{kind: broker.kill, from: 1s, for: 1s}"})
	if silent := r.evidence(t, "broker.kill", "silent_seconds"); silent < 1 {
		t.Errorf("the broker was silent for %v s, want 1 and more", silent)
	}
	if r.Signals.Reconnects < 2 { // the other worker may find nothing left to do
		t.Errorf("%d reconnects, want publisher and a worker", r.Signals.Reconnects)
	}
	if n := r.evidence(t, "broker.kill", "reconnects"); n < 1 {
		t.Errorf("the fault has %v of the run's %d reconnects, want those that followed it", n, r.Signals.Reconnects)
	}
}

// The run is killed during a one-hour freeze of the servers.
func TestSupervisor_healsFaultsOfKilledRun(t *testing.T) {
	t.Parallel()
	own := takeStack(t)
	env := own.env()
	p := start(t, call{args: []string{"run", "-", "--quiet"}, env: env, stdin: `name: killed
load: {rate: 100, duration: 2h}
topology: {jitter: false}
faults: [{kind: broker.freeze, from: 0s, for: 1h}, {kind: postgres.freeze, from: 0s, for: 1h}]
`})
	s := stackServers(t, env)
	eventually(t, "two frozen servers", func() bool { return own.frozen(t) == 2 })
	p.signal(syscall.SIGKILL)
	p.wait()
	eventually(t, "two servers that go on", func() bool { return own.frozen(t) == 0 })
	s.connect(t)
	if len(s.vhosts(t)) == 0 {
		t.Error("a killed run has left no virtual host for a look")
	}
}

// The drill is killed during a memory alarm, which blocks all publishers. A killed run keeps its
// resources for inspection, but a killed drill does not.
func TestDrill_cleansUpWhenKilled(t *testing.T) {
	t.Parallel()
	env := takeStack(t).env()
	s := stackServers(t, env)
	held := set("load.duration="+endless, "faults.0.from=0s", "faults.0.for="+endless)
	p := start(t, call{args: append([]string{"drill", "memory-alarm", "-o", t.TempDir()}, held...), env: env})
	p.awaitOutput("fault: broker.memory-alarm started")
	if len(s.vhosts(t))+len(s.schemas(t, "spillway_")) != 2 {
		t.Fatal("the drill has not made a virtual host and a schema yet")
	}
	started := descendants(t, p.cmd.Process.Pid)
	p.signal(syscall.SIGKILL)
	p.wait()
	eventually(t, "nothing left", func() bool {
		return len(s.vhosts(t))+len(s.schemas(t, "spillway_"))+len(alive(t, started)) == 0
	})
}

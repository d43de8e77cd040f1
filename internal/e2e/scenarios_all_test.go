//go:build all

package e2e

import (
	"path/filepath"
	"syscall"
	"testing"
)

// runWithRedeliveries cuts all broker connections during the load. No ack batch is full or due
// before that, so every committed message is redelivered. It interrupts the load once the clients
// have reconnected.
func runWithRedeliveries(t *testing.T, s shared, want int) run {
	t.Helper()
	p := newProxy(t, s.uri, nil)
	s.uri = p.uri
	dir := filepath.Join(t.TempDir(), "out")
	args := short("-r", "100", "-z", endless, "--set", "workers.prefetch=1000", "--set", "workers.ack_batch=1000", "--set", "workers.ack_interval=60s", "-o", dir)
	args = append(args, transactionInbox...)
	running := start(t, s.call(args...))
	running.awaitValidSample()
	running.awaitMetric("spillway_handled_total", `result="applied"`, 100)
	if n := p.cut(); n < 4 { // a publisher, two workers, their republisher
		t.Errorf("%d connections were cut, want 4 or more", n)
	}
	running.awaitMetric("spillway_reconnects_total", "", 3)
	running.awaitMetric("spillway_deliveries_total", `redelivered="true"`, 1)
	running.signal(syscall.SIGINT)
	r := readRun(t, running.wait(), dir, want)
	if r.Messages.Redelivered == 0 {
		t.Errorf("nothing was redelivered, so nothing was tested: %+v", r.Messages)
	}
	return r
}

// runUnroutable deletes the work queue's binding before the load, so every publish is returned.
func runUnroutable(t *testing.T, s shared, want int) run {
	t.Helper()
	s, vhost := s.vhost(t)
	prefix := s.predeclare(t, vhost)
	s.unbind(t, vhost, prefix)
	return runProfile(t, s.call(short(append(predeclared(prefix), shortDrain(want)...)...)...), want)
}

func TestInbox_absorbsRedeliveries(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	r := runWithRedeliveries(t, s, 130)
	r.noErrors(t)
	m := r.Messages
	if m.Applied != m.Offered || m.Confirmed != m.Offered || m.Lost+m.DuplicateEffects+m.MissingEffects+m.QueuedAtEnd != 0 {
		t.Errorf("account %+v, want each applied once", m)
	}
	if m.DuplicateDeliveries == 0 || r.Inbox.DuplicatesAbsorbed != m.DuplicateDeliveries {
		t.Errorf("%d duplicate deliveries, %d absorbed; want some, all absorbed", m.DuplicateDeliveries, r.Inbox.DuplicatesAbsorbed)
	}
	if r.Signals.Reconnects < 3 {
		t.Errorf("%d reconnects, want publisher and both workers", r.Signals.Reconnects)
	}
	s.checkCleanedUp(t, r.Run.ID)
}

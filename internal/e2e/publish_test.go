//go:build servers

package e2e

import "testing"

// placed is the number of orders in runPublishMode.
const placed = 400

// runPublishMode performs a short run in a publish mode, with kills between the two steps of a
// publish.
func runPublishMode(t *testing.T, name string, more ...string) run {
	t.Helper()
	s := sharedServers(t)
	args := append([]string{"-z", "2s", "--set", "load.warmup=0s", "--set", "publish.mode=" + name, "--set", "publish.kill_share=0.03"}, more...)
	r := runProfile(t, call{args: short(args...), env: s.env()}, 0)
	r.noErrors(t)
	s.checkCleanedUp(t, r.Run.ID)
	if lag := r.Latency.ScheduleLag; lag == nil || lag.Count != placed {
		t.Errorf("schedule lag is %+v, want one sample for each of %d messages", lag, placed)
	}
	return r
}

func TestOutbox_survivesKills(t *testing.T) {
	t.Parallel()
	r := runPublishMode(t, "outbox", "--set", "load.arrivals=poisson", "--set", "publish.outbox.relays=2", "--set", "publish.outbox.batch=16",
		"--set", "publish.kill_share=0.1") // however many rows are claimed together
	p, m := r.Publish, r.Messages
	if m.Offered != placed || m.Confirmed != placed || m.Applied != placed || m.OutboxPending != 0 {
		t.Errorf("offered %d, confirmed %d, applied %d, pending %d; want %d each and 0", m.Offered, m.Confirmed, m.Applied, m.OutboxPending, placed)
	}
	if *p.Orders != placed || *p.OrdersWithoutEvent != 0 || *p.EventsWithoutOrder != 0 {
		t.Errorf("%d orders, %d without an event, %d events without an order", *p.Orders, *p.OrdersWithoutEvent, *p.EventsWithoutOrder)
	}
	if p.Relay.Kills == 0 || p.Relay.Skipped != 0 {
		t.Errorf("relays: %+v, want deaths and nothing skipped", p.Relay)
	}
	if peak := *p.Relay.PendingMax; peak < 1 || peak > placed {
		t.Errorf("%d rows were pending at most, of %d", peak, placed)
	}
	if m.Publishes-m.Republished != placed || m.DuplicateEffects != 0 {
		t.Errorf("%d publishes, %d again, %d duplicate effects", m.Publishes, m.Republished, m.DuplicateEffects)
	}
	if lag := r.Latency.RelayLag; lag == nil || lag.Count != placed || lag.P50 <= 0 {
		t.Errorf("relay lag is %+v, want %d samples", lag, placed)
	}
}

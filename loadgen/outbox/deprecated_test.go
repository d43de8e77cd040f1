//go:build servers

package outbox_test

import (
	"context"
	"testing"

	"spillway/internal/postgres"
	"spillway/internal/testutil/must"
	"spillway/loadgen/outbox"
)

func TestListenerReceivesNotifications(t *testing.T) {
	t.Parallel()
	s := newTables(t)
	listener := outbox.NewListener(s.db.Pool(), s.db.Schema(), postgres.OutboxOrders)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- listener.Run(ctx) }()
	s.await("the listener is connected", func() bool { return len(listener.Wake()) == 1 })
	<-listener.Wake()

	s.wakes().Hint()
	s.await("the listener is woken", func() bool { return len(listener.Wake()) == 1 })
	cancel()
	must.Do(t, <-done)
}

func TestRelayConfigBook(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	cfg := s.relayConfig()
	cfg.RelayTracker, cfg.Book = nil, outbox.NewBook()
	relays := outbox.NewRelays(cfg, 1)
	s.write(0, 3)
	done := make(chan error, 1)
	go func() { done <- relays.Run(t.Context()) }()
	s.await("every row is sent", func() bool { return s.unsent() == 0 })
	drained := relays.Drain(t.Context())
	relays.Stop()
	must.Do(t, <-done)
	if got := cfg.Book.Counts(); !drained || got.Claimed != 3 || got.Confirmed != 3 {
		t.Errorf("drained = %t, counts = %+v, want 3 rows claimed and confirmed", drained, got)
	}
}

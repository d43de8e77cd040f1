//go:build servers

package rabbit_test

import (
	"errors"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/testutil/must"
)

func TestPublisher_returnOverridesConfirm(t *testing.T) {
	t.Parallel()
	b, got := rabbittest.New(t, nil), &brokertest.Settlements{}
	p := openPublisher(t, b.Driver, 200, got.Settled)
	publish(t, p, got, 3000, func(seq int64) *broker.Message {
		if seq%3 == 0 {
			return message(b.Plan.Orders, "nobody.listens", seq)
		}
		return message(b.Plan.Orders, "order.created", seq)
	})
	returned := got.Of(broker.Returned)
	for _, one := range returned {
		if one.Token%3 != 0 || one.Reason != "312 NO_ROUTE" {
			t.Fatalf("publish %d was returned for %q", one.Token, one.Reason)
		}
	}
	if confirmed := len(got.Of(broker.Confirmed)); len(returned) != 1000 || confirmed != 2000 {
		t.Errorf("%d publishes were returned and %d confirmed, want every third and all others", len(returned), confirmed)
	}
	if err := p.Close(rabbittest.Context(t)); err != nil || p.Err() != nil {
		t.Errorf("close: %v, then Err is %v", err, p.Err())
	}
}

func TestPublisher_matchesReturnsWithoutID(t *testing.T) {
	t.Parallel()
	b, got := rabbittest.New(t, nil), &brokertest.Settlements{}
	publish(t, openPublisher(t, b.Driver, 50, got.Settled), got, 100, func(seq int64) *broker.Message {
		m := message(b.Plan.Orders, "order.created", seq)
		if m.MessageID = ""; seq%2 == 0 {
			m.RoutingKey = "nobody"
		}
		return m
	})
	if returned, confirmed := len(got.Of(broker.Returned)), len(got.Of(broker.Confirmed)); returned != 50 || confirmed != 50 {
		t.Errorf("%d were returned and %d confirmed, want half and half", returned, confirmed)
	}
}

// TestPublisher_lostConnectionSettlesUnknown has the broker close the connection when some
// publishes are confirmed and others cannot be.
func TestPublisher_lostConnectionSettlesUnknown(t *testing.T) {
	t.Parallel()
	b, got := rabbittest.New(t, nil), &brokertest.Settlements{}
	way := b.Proxy(t)
	p := openPublisher(t, way.Driver, 500, got.Settled)
	const answered, n = 50, 60
	created := func(seq int64) *broker.Message { return message(b.Plan.Orders, "order.created", seq) }
	publish(t, p, got, answered, created)
	way.Stall(true)
	for token := uint64(answered); token < n; token++ {
		must.Do(t, p.Publish(t.Context(), token, created(int64(token))))
	}
	b.KillConnections(t, func() bool {
		select {
		case <-p.Done():
			return true
		default:
			return false
		}
	})
	got.Check(t, n)
	if confirmed, unknown := len(got.Of(broker.Confirmed)), len(got.Of(broker.Unknown)); confirmed != answered || unknown != n-answered {
		t.Errorf("%d publishes were confirmed and %d are unknown, want %d and %d", confirmed, unknown, answered, n-answered)
	}
	if err := p.Publish(t.Context(), n, created(n)); !errors.Is(err, broker.ErrClosed) || !errors.Is(p.Err(), broker.ErrClosed) {
		t.Errorf("publish after the end: %v; Err is %v", err, p.Err())
	}
}

func TestPublisher_missingExchangeEndsSession(t *testing.T) {
	t.Parallel()
	b, got := rabbittest.Empty(t), &brokertest.Settlements{}
	p := openPublisher(t, b.Driver, 10, got.Settled)
	publish(t, p, got, 1, func(seq int64) *broker.Message { return message("missing", "k", seq) })
	<-p.Done()
	if unknown := got.Of(broker.Unknown); len(unknown) != 1 || unknown[0].Reason == "" {
		t.Errorf("unknown are %v, want one with its cause", unknown)
	}
	if err := p.Publish(t.Context(), 2, message("missing", "k", 2)); !errors.Is(err, broker.ErrClosed) {
		t.Errorf("publish after the end: %v", err)
	}
}

func TestPublisher_slowCallbackLosesNoReturn(t *testing.T) {
	t.Parallel()
	b, got := rabbittest.New(t, nil), &brokertest.Settlements{}
	const n = 300
	release := make(chan struct{})
	p := openPublisher(t, b.Driver, n, func(s []broker.Settlement) {
		<-release
		got.Settled(s)
	})
	// Longer than the 5 s after which the library drops a notification if its channel is full.
	time.AfterFunc(6*time.Second, func() { close(release) })
	publish(t, p, got, n, func(seq int64) *broker.Message { return message(b.Plan.Orders, "nobody", seq) })
	if returned := len(got.Of(broker.Returned)); returned != n {
		t.Errorf("%d of %d publishes were returned", returned, n)
	}
}

func TestPublisher_writesBufferOnFullWindowOrFlush(t *testing.T) {
	t.Parallel()
	b, got, ctx := rabbittest.New(t, nil), &brokertest.Settlements{}, rabbittest.Context(t)
	const window, n = 10, 25
	p := openPublisher(t, b.Driver, window, got.Settled).(broker.BufferedPublisher)
	p.EnableBuffering()
	for token := range uint64(n) {
		must.Do(t, p.Publish(ctx, token, message(b.Plan.Orders, "order.created", int64(token))))
	}
	p.Flush()
	rabbittest.Eventually(t, "every message is confirmed", func() bool { return len(got.Of(broker.Confirmed)) == n })
}

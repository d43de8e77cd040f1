//go:build servers

package outbox

import (
	"maps"
	"testing"
	"time"

	"spillway/internal/event"
	"spillway/loadgen"
	"spillway/loadgen/publish"
)

func (s *stage) dualConfig(kill func(int64) bool) DualConfig {
	writer := s.writerConfig()
	writer.event = false
	return DualConfig{Writer: writer, Kill: kill, Publisher: func(o event.LoadObserver) *publish.Publisher {
		return publish.New(publish.Config{
			Name: "dual", Driver: s.broker.Driver, Base: s.base, Factory: s.factory, Window: 100, ShedAfter: time.Hour,
			Observer: o, Links: event.NopConnObserver{},
		})
	}}
}

// gap returns the orders without an event in the queue, and the events in the queue without an order.
func (s *stage) gap() (orders, events map[int64]bool) {
	s.Helper()
	orders, events = map[int64]bool{}, map[int64]bool{}
	if err := s.db.Orders(s.context(), func(seq int64) error {
		orders[seq] = true
		return nil
	}); err != nil {
		s.Fatal(err)
	}
	for seq := range s.lying() {
		if orders[seq] {
			delete(orders, seq)
			continue
		}
		events[seq] = true
	}
	return orders, events
}

// dieForEveryTenth simulates a crash between the two writes of every tenth order.
func dieForEveryTenth(seq int64) bool { return seq%10 == 0 }

func TestADualWriteLosesWhatDiesBetweenItsSteps(t *testing.T) {
	t.Parallel()
	const n = 200
	for name, row := range map[string]struct {
		build                func(DualConfig) loadgen.Sink
		orders, events, shed int // orders without an event, events without an order
	}{
		"the order first": {NewDBFirst, n / 10, 0, n / 10},
		"the event first": {NewPublishFirst, 0, n / 10, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStage(t)
			s.offer(row.build(s.dualConfig(dieForEveryTenth)), n)
			orders, events := s.gap()
			if len(orders) != row.orders || len(events) != row.events {
				t.Errorf("%d orders without an event and %d events without an order, want %d and %d", len(orders), len(events), row.orders, row.events)
			}
			maps.Copy(orders, events)
			for seq := range orders {
				if seq%10 != 0 {
					t.Errorf("order %d lost its other half without a death", seq)
				}
			}
			if got := len(s.seen.written); got != n-row.events {
				t.Errorf("%d orders were announced as written, want %d", got, n-row.events)
			}
			s.wantAnnounced(n, int64(row.shed))
		})
	}
}

// wantAnnounced fails unless each of n arrivals was reported once, and each that was not shed has
// one final outcome.
func (s *stage) wantAnnounced(n, shed int64) {
	s.Helper()
	if a, sh, f := total(s.seen.arrived), total(s.seen.shed), total(s.seen.finals); a != n || sh != shed || f != n-shed {
		s.Errorf("%d arrivals, %d shed, %d final outcomes; want %d, %d, %d", a, sh, f, n, shed, n-shed)
	}
}

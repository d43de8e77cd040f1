//go:build servers

package workers_test

import (
	"slices"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/workers"
	"spillway/workers/inbox"
	"spillway/workers/service"
)

// version returns a message that is the v-th event of its order.
func (b *bench) version(seq, v int64) *broker.Message {
	m := b.message(seq)
	m.Body = b.body(m, func(o *envelope.Order) { o.Aggregate.Version = v })
	return m
}

func TestAnEarlyEventWaitsInATierWithoutCostingAnAttempt(t *testing.T) {
	t.Parallel()
	b := start(t, func(o *options) {
		longTier(o)
		o.order, o.WaitLimits = inbox.Gapless, workers.WaitLimits{Wait: time.Hour, Ahead: 2}
	})
	b.publish(b.version(0, 3))
	b.publish(b.version(1, 4)) // three are missing before it, and two may be
	b.eventually("one waits", retried, 1)
	b.eventually("the other is parked", parked, 1)
	b.stop()
	got := b.take(b.Plan.Tiers[0].Queues[0].Queue, 1)[0].Headers
	if got.Seq != 0 || got.Attempt() != 1 || got.WaitingSince == 0 || got.Failure.Class != "not-yet" {
		t.Errorf("what waits has the headers %+v", got)
	}
	if p := b.log.parked[0]; p.Seq != 1 || p.Reason != "version-missing" {
		t.Errorf("parked is %+v", p)
	}
	if n := b.log.results(event.Early); n != 2 || len(b.effects()) != 0 {
		t.Errorf("%d early results, effects %v", n, b.effects())
	}
}

func TestWhatHasWaitedInVainIsParked(t *testing.T) {
	t.Parallel()
	b := start(t, func(o *options) {
		o.order, o.WaitLimits = inbox.Gapless, workers.WaitLimits{Wait: 200 * time.Millisecond, Ahead: 9}
	})
	b.publish(b.version(0, 2))
	b.eventually("it is parked", parked, 1)
	b.stop()
	if p := b.log.parked[0]; p.Reason != "version-missing" || p.Attempt != 1 || p.At-b.log.handled[0].Finished < 200*time.Millisecond {
		t.Errorf("parked %+v after a first look at %v", p, b.log.handled[0].Finished)
	}
}

func TestWhatIsTriedAgainInPlaceIsNotOvertaken(t *testing.T) {
	t.Parallel()
	const n = 60
	b := start(t, func(o *options) {
		o.topology = func(s *topology.Settings) {
			s.Strategy, s.Tiers = topology.Sleep, []time.Duration{5 * time.Millisecond}
		}
		o.Workers, o.Concurrency, o.RetryBy, o.Sleep, o.InPlace, o.Budget.Attempts = 1, 1, workers.RetryByReject, true, true, 1000
	})
	b.fail(service.Shares{Transient: 0.4})
	b.publish(b.messages(n)...)
	b.eventually("all are applied", applied, n)
	b.stop()
	var order []int64
	failures, attempts := 0, map[int64]int{}
	for _, h := range b.log.handled {
		if attempts[h.Seq]++; h.Attempt != attempts[h.Seq] {
			t.Errorf("attempt %d of message %d came as its %d", h.Attempt, h.Seq, attempts[h.Seq])
		}
		if h.Result != event.Applied {
			failures++
			continue
		}
		order = append(order, h.Seq)
	}
	if !slices.IsSorted(order) || failures < 10 || len(b.log.delivered) != n {
		t.Errorf("applied in the order %v after %d failures and %d deliveries", order, failures, len(b.log.delivered))
	}
}

func TestEventsOfAnUnknownTypeAreLetBe(t *testing.T) {
	t.Parallel()
	b := start(t, nil)
	m := b.message(0)
	m.Body = b.body(m, func(o *envelope.Order) {
		o.Type, o.SchemaVersion = envelope.TypeOrderCreatedV3, envelope.SchemaVersionV3
	})
	b.publish(m)
	b.eventually("it is acked", acked, 1)
	b.stop()
	if b.log.results(event.Ignored) != 1 || parked(b.log) != 0 {
		t.Errorf("handled %+v, parked %+v", b.log.handled, b.log.parked)
	}
}

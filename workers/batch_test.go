package workers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/testutil/must"
	"spillway/workers/inbox"
	"spillway/workers/retry"
	"spillway/workers/service"
)

// witness is the inbox and the observer of the workers. It is safe for concurrent use.
type witness struct {
	event.NopWork

	mu                  sync.Mutex
	applied             map[int64]bool
	handled             []event.Handled
	delivered, released int
}

func (w *witness) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *witness) Apply(_ context.Context, c inbox.Claim) (event.Result, error) {
	w.locked(func() { w.applied[c.Seq] = true })
	return event.Applied, nil
}

func (w *witness) Delivered(event.Delivered) { w.locked(func() { w.delivered++ }) }
func (w *witness) Released(event.Released)   { w.locked(func() { w.released++ }) }
func (w *witness) Handled(e event.Handled)   { w.locked(func() { w.handled = append(w.handled, e) }) }

// strictConsumer delivers messages, and fails its test if one is settled twice, or acked without an effect. A delivery's
// tag is its sequence number.
type strictConsumer struct {
	broker.Consumer
	t       *testing.T
	witness *witness // its lock also guards unacked
	out     chan []*broker.Delivery
	done    chan struct{}
	abort   func()
	unacked map[uint64]bool
}

func newStrictConsumer(t *testing.T, w *witness, first, n int, body []byte) *strictConsumer {
	t.Helper()
	c := &strictConsumer{t: t, witness: w, out: make(chan []*broker.Delivery, n), done: make(chan struct{}), unacked: map[uint64]bool{}}
	c.abort = sync.OnceFunc(func() { close(c.done) })
	for seq := first; seq < first+n; seq++ {
		d := &broker.Delivery{Tag: uint64(seq), MessageID: fmt.Sprint(seq), Body: body, ReceivedAt: time.Now()}
		d.Headers.Seq = int64(seq)
		c.unacked[d.Tag] = true
		c.out <- []*broker.Delivery{d}
	}
	return c
}

func (c *strictConsumer) Ack(tag uint64, multiple bool) error {
	c.witness.locked(func() {
		if !c.unacked[tag] {
			c.t.Errorf("message %d was settled before its ack", tag)
		}
		for open := range c.unacked {
			if open != tag && (!multiple || open > tag) {
				continue
			}
			if !c.witness.applied[int64(open)] {
				c.t.Errorf("message %d was acked without an effect", open)
			}
			delete(c.unacked, open)
		}
	})
	return nil
}

func (c *strictConsumer) Reject(tag uint64, _ bool) error {
	c.witness.locked(func() {
		if !c.unacked[tag] {
			c.t.Errorf("message %d was settled before its reject", tag)
		}
		delete(c.unacked, tag)
	})
	return nil
}

func (c *strictConsumer) Deliveries() <-chan []*broker.Delivery { return c.out }
func (c *strictConsumer) Cancel() error                         { close(c.out); return nil }
func (c *strictConsumer) Done() <-chan struct{}                 { return c.done }
func (c *strictConsumer) Close(context.Context) error           { return nil }
func (c *strictConsumer) Abort()                                { c.abort() }
func (c *strictConsumer) Err() error                            { return errors.New("aborted") }

func orderBody(eventType string) []byte {
	order := envelope.Order{
		ID: "018f0000-0000-7000-8000-000000000000", Type: eventType, SchemaVersion: envelope.SchemaVersion, OccurredAt: time.Now(),
		Aggregate: envelope.Aggregate{Type: "order", ID: "order-1", Version: 1}, Data: envelope.Data{SKU: "sku-1", Count: 1},
	}
	return order.AppendJSON(nil, 512)
}

func witnessedConfig() (Config, *witness) {
	w := &witness{applied: map[int64]bool{}}
	return Config{
		Base: event.NewClock(), Prefetch: 100, Concurrency: 1, AckBatch: 1, AckInterval: time.Millisecond, Observer: w, Inbox: w,
		Failing: NewFailing(service.Shares{}, 1), RetryBy: RetryByReject, Park: ParkByReject,
		Budget: &retry.Budget{Attempts: 3, Tiers: []retry.Tier{{Name: "1ms", Routes: []retry.Route{{Key: "1ms", Delay: time.Millisecond}}}}},
	}, w
}

func TestBatch_everyMessagePassesAdmission(t *testing.T) {
	t.Parallel()
	for name, body := range map[string][]byte{"of an unknown type": orderBody("order.other"), "that cannot be decoded": []byte("{")} {
		for _, size := range []int{0, 10} {
			synctest.Test(t, func(t *testing.T) {
				cfg, w := witnessedConfig()
				cfg.RateLimit = 2
				cfg.Batch.Size = size
				ctx, cancel := context.WithTimeout(t.Context(), 1200*time.Millisecond)
				defer cancel()
				newSession(New(cfg).ownWorker(0).pool, newStrictConsumer(t, w, 1, 100, body), nil).run(ctx)

				madeCall := slices.ContainsFunc(w.handled, func(e event.Handled) bool { return !e.NoCall })
				if len(w.handled) != 3 || madeCall {
					t.Errorf("%d messages %s were handled in 1.2 s with batches of %d, want 3; one made a call: %t", len(w.handled), name, size, madeCall)
				}
			})
		}
	}
}

// Two bulkheads share a rate limit, a failure model and an inbox. Their sessions end at various points, in each of three ways.
func TestBatch_sessionsOfSeveralQueuesEndCleanly(t *testing.T) {
	t.Parallel()
	for round := range 120 {
		synctest.Test(t, func(t *testing.T) {
			cfg, w := batchingConfig(t, round)
			hardStopCtx, hardStop := context.WithCancel(t.Context())
			defer hardStop()
			stop := make(chan struct{})
			var sessions sync.WaitGroup
			var consumers []*strictConsumer
			for i, worker := range New(cfg).firstWorkers() {
				c := newStrictConsumer(t, w, 1+100*i, 60, orderBody(envelope.TypeOrderCreated))
				consumers = append(consumers, c)
				sessions.Go(func() { newSession(worker.pool, c, stop).run(hardStopCtx) })
			}

			time.Sleep(time.Duration(round) * 100 * time.Microsecond)
			isGraceful := round/8%3 == 0
			switch {
			case isGraceful:
				close(stop)
			case round/8%3 == 1:
				consumers[0].Abort()
				consumers[1].Abort()
			default:
				hardStop()
			}
			sessions.Wait()

			if left := len(consumers[0].unacked) + len(consumers[1].unacked); isGraceful && left > 0 {
				t.Errorf("round %d: a graceful stop has left %d messages unsettled", round, left)
			}
			if w.delivered != len(w.handled)+w.released {
				t.Errorf("round %d: %d delivered, %d handled and %d released", round, w.delivered, len(w.handled), w.released)
			}
		})
	}
}

func batchingConfig(t *testing.T, round int) (Config, *witness) {
	t.Helper()
	cfg, w := witnessedConfig()
	work := must.Get(service.NewTime("exponential", 300*time.Microsecond, 0, 0, 0, uint64(round)))(t)
	fail := service.Shares{Transient: 0.2, Permanent: 0.05}
	cfg.Failing = NewFailing(service.Shares{}, uint64(round))
	cfg.Classes = []Class{{Name: "a", ServiceTime: work, Fail: fail}, {Name: "b", ServiceTime: work, Fail: fail}}
	cfg.ClassOf = func(seq int64) int { return int(seq % 2) }
	cfg.RateLimit = float64(round % 5 / 4 * 2000)
	cfg.Batch = Batch{Size: 1 + round%9, Linger: time.Duration(round%3) * time.Millisecond, Isolate: round%2 == 0}
	cfg.Bulkheads = []Bulkhead{
		{Queues: map[int]string{0: "urgent"}, Prefetch: 60, Concurrency: 1, AckBatch: 1},
		{Queues: map[int]string{1: "bulk"}, Prefetch: 60, Concurrency: 1 + round%4, AckBatch: 1 + round%16},
	}
	return cfg, w
}

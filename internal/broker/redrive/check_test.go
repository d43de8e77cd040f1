package redrive

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
)

// queue is a fake parking queue that honours the prefetch, and requeues a closed consumer's unacked
// messages.
type queue struct {
	lot
	waiting   []int
	delivered int
}

func newQueue(n int) *queue {
	q := &queue{lot: lot{arrived: func(uint64) {}, answer: make(chan struct{})}}
	close(q.answer)
	for i := range n {
		q.waiting = append(q.waiting, i)
	}
	return q
}

func (q *queue) OpenConsumer(_ context.Context, _ string, o broker.ConsumerOptions) (broker.Consumer, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	c := &holder{q: q, held: map[int]bool{}, out: make(chan []*broker.Delivery, o.Prefetch)}
	for range o.Prefetch {
		c.deliver()
	}
	return c, nil
}

func (q *queue) options(prepare func(id string) error) Options {
	return Options{
		Driver: q, From: "lot", To: "work", Rate: 1e6,
		Prepare: func(_ context.Context, d *broker.Delivery, _ *broker.Message) error { return prepare(d.MessageID) },
		Ready: func(context.Context) (int, error) {
			q.mu.Lock()
			defer q.mu.Unlock()
			return len(q.waiting), nil
		},
	}
}

type holder struct {
	broker.Consumer
	q         *queue
	held      map[int]bool
	out       chan []*broker.Delivery
	once      sync.Once
	cancelled bool
}

func (c *holder) deliver() {
	if len(c.q.waiting) > 0 && !c.cancelled {
		i := c.q.waiting[0]
		c.q.waiting, c.held[i] = c.q.waiting[1:], true
		c.q.delivered++
		c.out <- []*broker.Delivery{{Tag: uint64(i), MessageID: strconv.Itoa(i)}}
	}
}

func (c *holder) Deliveries() <-chan []*broker.Delivery { return c.out }
func (c *holder) Err() error                            { return nil }
func (c *holder) Close(context.Context) error           { return nil }
func (c *holder) Abort()                                {}

func (c *holder) Cancel() error {
	c.q.mu.Lock()
	defer c.q.mu.Unlock()
	c.cancelled = true
	c.once.Do(func() { close(c.out) })
	return nil
}

func (c *holder) Ack(tag uint64, _ bool) error {
	c.q.mu.Lock()
	defer c.q.mu.Unlock()
	delete(c.held, int(tag))
	c.deliver()
	return nil
}

func (c *holder) NackAll() error {
	c.q.mu.Lock()
	defer c.q.mu.Unlock()
	for i := range c.held {
		c.q.waiting = append(c.q.waiting, i)
	}
	return nil
}

func failing(id int, err error) func(string) error {
	return func(got string) error {
		if got == strconv.Itoa(id) {
			return err
		}
		return nil
	}
}

func TestRun_checksAllBeforeMoving(t *testing.T) {
	t.Parallel()
	for _, n := range []int{500, prefetch + 1} {
		synctest.Test(t, func(t *testing.T) {
			q := newQueue(n)
			sum, err := Run(t.Context(), q.options(failing(n-1, broker.ErrUnsafeCopy)))
			if !errors.Is(err, broker.ErrUnsafeCopy) || !strings.Contains(err.Error(), strconv.Quote(strconv.Itoa(n-1))) || sum.Moved != 0 || len(q.waiting) != n {
				t.Errorf("%d messages: %+v, %d parked, error %v", n, sum, len(q.waiting), err)
			}
		})
	}
}

// Checking must not hold a long queue in memory.
func TestRun_readsLongQueueTwice(t *testing.T) {
	t.Parallel()
	for n, want := range map[int]int{prefetch: 1, prefetch + 1: 2} {
		synctest.Test(t, func(t *testing.T) {
			reads, rewinds := 0, 0
			o := newQueue(n).options(func(id string) error {
				if id == "0" {
					reads++
				}
				return nil
			})
			o.Rewind = func() { rewinds++ }
			sum, err := Run(t.Context(), o)
			if err != nil || sum.Moved != int64(n) || reads != want || rewinds != want-1 {
				t.Errorf("%d messages: %+v, %d reads, want %d; error %v", n, sum, reads, want, err)
			}
		})
	}
}

func TestRun_skipsLargeMessages(t *testing.T) {
	t.Parallel()
	for _, n := range []int{3, prefetch + 1} {
		synctest.Test(t, func(t *testing.T) {
			q := newQueue(n)
			o := q.options(failing(1, broker.ErrTooLarge))
			var named []string
			o.OnSkip = func(why error) { named = append(named, why.Error()) }
			sum, err := Run(t.Context(), o)
			if !errors.Is(err, ErrSkipped) || sum.Moved != int64(n-1) || len(q.waiting) != 1 || len(named) != 1 || named[0] != `message "1": too large` {
				t.Errorf("%d messages: %+v, %d parked, named %q, error %v", n, sum, len(q.waiting), named, err)
			}
		})
	}
}

// The first consumer is full of held messages before the limit is reached.
func TestRun_limitReadsPastHeldMessages(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := newQueue(prefetch + 5).options(failing(-1, nil))
		o.Limit, o.Filter.IDs = 2, ids("0", strconv.Itoa(prefetch+1))
		if sum, err := Run(t.Context(), o); err != nil || sum.Moved != 2 {
			t.Errorf("%+v, error %v", sum, err)
		}
	})
}

func TestRun_limitBoundsDeliveries(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		limit        int64
		change       func(*Options)
		maxDelivered int
	}{
		"with a check":         {10, func(*Options) {}, 10},
		"without a check":      {10, func(o *Options) { o.Prepare = nil }, 10},
		"a dry run":            {10, func(o *Options) { o.DryRun = true }, 10},
		"a removal":            {2, func(o *Options) { o.Prepare, o.Remove, o.Filter.IDs = nil, true, ids("0", "1", "2") }, 2},
		"above the prefetch":   {prefetch + 10, func(o *Options) { o.Prepare = nil }, prefetch + 10},
		"twice a filter's way": {2, func(o *Options) { o.Filter.IDs = ids("5", "99", "500") }, 200},
	} {
		synctest.Test(t, func(t *testing.T) {
			q := newQueue(prefetch + 500)
			o := q.options(failing(-1, nil))
			o.Limit = row.limit
			row.change(&o)
			if sum, err := Run(t.Context(), o); err != nil || sum.Selected != row.limit || q.delivered > row.maxDelivered {
				t.Errorf("%s: %d deliveries, want at most %d; %+v, error %v", name, q.delivered, row.maxDelivered, sum, err)
			}
		})
	}
}

// Counting would receive every message, so it waits until the queue runs dry.
func TestRun_limitDistrustsEstimate(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ estimate, parked, moved, counts int }{{0, 30, 10, 0}, {500, 30, 10, 0}, {500, 4, 4, 1}, {500, 0, 0, 1}} {
		synctest.Test(t, func(t *testing.T) {
			q, counts := newQueue(row.parked), 0
			o := q.options(nil)
			exact := o.Ready
			o.Prepare, o.Limit = nil, 10
			o.Ready = func(context.Context) (int, error) { return row.estimate, nil }
			o.CountByReceiving = func(ctx context.Context) (int, error) {
				counts++
				return exact(ctx)
			}
			if sum, err := Run(t.Context(), o); err != nil || sum.Moved != int64(row.moved) || counts != row.counts {
				t.Errorf("%+v: %+v after %d counts, error %v", row, sum, counts, err)
			}
		})
	}
}

func TestFailedAt_ignoresForeignUnits(t *testing.T) {
	t.Parallel()
	died := time.Unix(1_800_000_000, 0)
	o := Options{DiedAt: func(*broker.Delivery) time.Time { return died }}
	for _, foreign := range []int64{died.Unix(), died.UnixMilli(), died.UnixNano()} {
		if got := o.failedAt(&broker.Delivery{Headers: envelope.Headers{Failure: envelope.Failure{FirstFailedAt: foreign}}}); !got.Equal(died) {
			t.Errorf("x-first-failed-at %d: %v, want %v", foreign, got, died)
		}
	}
}

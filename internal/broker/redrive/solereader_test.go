package redrive

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/broker"
)

// single is a fake parking queue that delivers all its messages to one consumer, like a Kafka
// partition.
type single struct {
	lot
	room int // that consumer's capacity; negative if another client holds the queue
	had  int
	out  chan []*broker.Delivery
}

func (s *single) OpenConsumer(_ context.Context, _ string, o broker.ConsumerOptions) (broker.Consumer, error) {
	if s.room != 0 { // a second consumer receives nothing
		return &only{single: s, out: make(chan []*broker.Delivery)}, nil
	}
	s.out = make(chan []*broker.Delivery, s.messages)
	c := &only{single: s, out: s.out}
	c.RaisePrefetch(o.Prefetch)
	return c, nil
}

func (s *single) options() Options {
	return Options{Driver: s, From: "lot", To: "work", Rate: 1e6, DryRun: true, Ready: func(context.Context) (int, error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.messages - s.had, nil
	}}
}

type only struct {
	broker.Consumer
	*single
	out  chan []*broker.Delivery
	once sync.Once
}

func (c *only) RaisePrefetch(by int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.room += by; c.had < min(c.messages, c.room); c.had++ {
		c.out <- []*broker.Delivery{{Tag: uint64(c.had)}}
	}
}

func (c *only) Deliveries() <-chan []*broker.Delivery { return c.out }
func (c *only) Err() error                            { return nil }
func (c *only) Close(context.Context) error           { return nil }
func (c *only) Abort()                                {}
func (c *only) NackAll() error                        { return nil }
func (c *only) Cancel() error                         { c.once.Do(func() { close(c.out) }); return nil }

func TestRun_soleReaderReadsWholeQueue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &single{lot: lot{messages: 2*prefetch + 1}}
		sum, err := Run(t.Context(), s.options())
		if err != nil || sum.Seen != int64(s.messages) {
			t.Errorf("%+v, %v; want all %d seen", sum, err, s.messages)
		}
	})
}

func TestRun_failsWhenStalled(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, began := &single{lot: lot{messages: 3}, room: -1}, time.Now()
		sum, err := Run(t.Context(), s.options())
		if !errors.Is(err, errStalled) || sum.Seen != 0 || time.Since(began) > 2*stallTimeout {
			t.Errorf("after %v: %+v, %v", time.Since(began), sum, err)
		}
	})
}

package workers

import (
	"context"
	"slices"
	"time"

	"spillway/internal/broker"
)

// collector gathers a session's deliveries into batches, for each class apart. A batch starts to linger when it has a
// delivery and a handler is free, and it grows until a handler takes it. The session goroutine owns the collector.
type collector struct {
	pool    *Pool
	classes []collecting
	free    int                     // handlers without a batch; the session adds one when a call ends
	batches chan []*broker.Delivery // to the handlers; never full
	ended   chan struct{}           // a handler has finished a batch; never full
	linger  *time.Timer
}

// collecting holds the waiting deliveries of one class.
type collecting struct {
	deliveries []*broker.Delivery
	dueAt      time.Time // zero until the batch lingers
}

func newCollector(s *Pool) *collector {
	handlers := s.cfg.Concurrency
	return &collector{
		pool: s, classes: make([]collecting, len(s.classes)), free: handlers,
		batches: make(chan []*broker.Delivery, handlers), ended: make(chan struct{}, handlers), linger: time.NewTimer(0),
	}
}

func (c *collector) add(deliveries []*broker.Delivery) {
	for _, d := range deliveries {
		class := &c.classes[c.pool.callFor(d.Headers.Seq).class]
		class.deliveries = append(class.deliveries, d)
	}
}

// dispatch passes the batches that are full or due to free handlers, the oldest first. With flush, all are due.
func (c *collector) dispatch(flush bool) {
	for c.free > 0 {
		next, wakeAt := c.next(flush)
		if next == nil {
			if !wakeAt.IsZero() {
				c.linger.Reset(time.Until(wakeAt))
			}
			return
		}

		n := min(len(next.deliveries), c.pool.cfg.Batch.Size)
		c.batches <- slices.Clone(next.deliveries[:n])
		*next = collecting{deliveries: slices.Delete(next.deliveries, 0, n)}
		c.free--
	}
}

// next returns the class whose batch goes next, or else when the first becomes due.
func (c *collector) next(flush bool) (next *collecting, wakeAt time.Time) {
	now := time.Now()
	batch := &c.pool.cfg.Batch
	for i := range c.classes {
		class := &c.classes[i]
		if len(class.deliveries) == 0 {
			continue
		}

		if class.dueAt.IsZero() {
			class.dueAt = now.Add(batch.Linger)
		}

		if isReady := flush || len(class.deliveries) >= batch.Size || !now.Before(class.dueAt); !isReady {
			if wakeAt.IsZero() || class.dueAt.Before(wakeAt) {
				wakeAt = class.dueAt
			}
		} else if next == nil || class.deliveries[0].Tag < next.deliveries[0].Tag {
			next = class
		}
	}

	return next, wakeAt
}

// events returns the channels on which the session learns that a batch may be due, or that a call has ended. Both are nil
// for a nil collector.
func (c *collector) events() (lingered <-chan time.Time, ended <-chan struct{}) {
	if c == nil {
		return nil, nil
	}
	return c.linger.C, c.ended
}

// close ends the handlers, and returns the deliveries that none has taken.
func (c *collector) close() (waiting []*broker.Delivery) {
	c.linger.Stop()
	close(c.batches)
	for _, class := range c.classes {
		waiting = append(waiting, class.deliveries...)
	}
	return waiting
}

// runBatchHandler is runHandler for batches.
func (s *session) runBatchHandler(hardStopCtx, channelCtx context.Context) {
	for batch := range s.collector.batches {
		s.pool.attemptBatch(hardStopCtx, channelCtx, batch, func(r handlerResult) { s.results.add(r, s.jobs) })
		s.collector.ended <- struct{}{}
	}
}

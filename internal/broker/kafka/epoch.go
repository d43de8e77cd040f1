package kafka

import (
	"context"
	"fmt"
	"sync"
	"time"

	"spillway/internal/broker"
)

// epoch is the part that consumer and shareConsumer have in common: one client connection, delivery
// to the worker, and shutdown.
type epoch struct {
	conn       *connection
	layout     *layout
	queue      *queue
	autoAck    bool
	out        chan []*broker.Delivery // capacity is the prefetch: at worst one batch per unsettled delivery
	outClosed  chan struct{}           // closed with out
	done       chan struct{}
	joined     chan struct{}  // closed when the consumer has its first assignment
	wakeup     chan struct{}  // wakes run; capacity 1
	background sync.WaitGroup // goroutines other than run

	mu        sync.Mutex // guards the fields below and the consumer's state
	cancelled bool       // no more deliveries
	closing   bool       // the worker settles nothing more
}

// newEpoch returns an epoch whose connection is not open yet.
func (d *Driver) newEpoch(l *layout, q *queue, o broker.ConsumerOptions) *epoch {
	return &epoch{
		conn: d.newConnection(), layout: l, queue: q, autoAck: o.AutoAck, out: make(chan []*broker.Delivery, o.Prefetch),
		outClosed: make(chan struct{}), done: make(chan struct{}), joined: make(chan struct{}), wakeup: make(chan struct{}, 1),
	}
}

// joinTimeout bounds the wait for an assignment. Kafka delays a group's first rebalance by 3 s, and
// again while members join (group.initial.rebalance.delay.ms). It exceeds the time that a run waits
// for its connections, so that the run reports when it starts without them.
const joinTimeout = 20 * time.Second

// awaitAssignment waits for the first assignment or the end of the connection.
func (e *epoch) awaitAssignment(ctx context.Context) {
	select {
	case <-e.joined:
	case <-time.After(joinTimeout):
	case <-ctx.Done():
	case <-e.conn.ctx.Done():
	}
}

// opened returns c, or the error if the connection ended while joining the group.
func (e *epoch) opened(c broker.Consumer) (broker.Consumer, error) {
	if !e.conn.ended() {
		return c, nil
	}
	<-e.done
	return nil, e.Err()
}

// markJoined unblocks awaitAssignment. The caller holds mu.
func (e *epoch) markJoined() {
	select {
	case <-e.joined:
	default:
		close(e.joined)
	}
}

// wake signals a channel of capacity 1 without blocking.
func wake(token chan struct{}) {
	select {
	case token <- struct{}{}:
	default:
	}
}

// deliver sends a batch to the worker.
func (e *epoch) deliver(batch []*broker.Delivery, ack func(tag uint64, multiple bool) error) {
	if len(batch) == 0 {
		return
	}
	last := batch[len(batch)-1].Tag // read before the worker owns the batch
	select {
	case e.out <- batch:
	case <-e.conn.ctx.Done(): // out can only be full with auto-ack or after the prefetch was raised
	}
	if e.autoAck {
		_ = ack(last, true) // fails only if the connection has ended
	}
}

// settle removes deliveries from open and calls apply for each, holding e.mu.
func settle[M any](e *epoch, open *broker.Unsettled[M], what string, tag uint64, multiple bool, apply func(M)) error {
	if e.conn.ended() {
		return fmt.Errorf("%s: %w", what, broker.ErrClosed)
	}
	e.mu.Lock()
	for _, one := range open.Take(tag, multiple) {
		apply(one)
	}
	e.mu.Unlock()
	wake(e.wakeup)
	return nil
}

// closeDeliveries is idempotent. Only run may call it.
func (e *epoch) closeDeliveries() {
	select {
	case <-e.outClosed:
	default:
		close(e.out)
		close(e.outClosed)
	}
}

// shutdown releases the epoch's resources. run calls it after the connection has ended.
func (e *epoch) shutdown(r reader) {
	e.closeDeliveries()
	e.layout.removeReader(r)
	e.conn.CloseAllowingRebalance()
	e.background.Wait()
	close(e.done)
}

// Deliveries implements broker.Consumer.
func (e *epoch) Deliveries() <-chan []*broker.Delivery { return e.out }

// Done implements broker.Consumer.
func (e *epoch) Done() <-chan struct{} { return e.done }

// Err implements broker.Consumer.
func (e *epoch) Err() error { return errOf(e.conn, e.done) }

// Abort implements broker.Consumer. A consumer group notices only after the session timeout. In a
// share group the brokers release the acquired records immediately.
func (e *epoch) Abort() { e.conn.end(errAborted) }

// Cancel implements broker.Consumer. The consumer stays in its group until Close, so that it can
// still settle its deliveries.
func (e *epoch) Cancel() error {
	e.mu.Lock()
	e.cancelled = true
	e.mu.Unlock()
	wake(e.wakeup)
	return nil
}

func (e *epoch) source() *queue { return e.queue }

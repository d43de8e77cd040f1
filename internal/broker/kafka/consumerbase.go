package kafka

import (
	"context"
	"fmt"
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/sys/notify"
)

// consumerBase is the part that consumer and shareConsumer have in common: one client connection,
// delivery to the worker, and shutdown.
type consumerBase struct {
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
	closing   bool       // Close has been called, so the worker will settle nothing more
}

// newConsumerBase returns a consumerBase whose connection is not open yet.
func (d *Driver) newConsumerBase(l *layout, q *queue, o broker.ConsumerOptions) *consumerBase {
	return &consumerBase{
		conn: d.newConnection(), layout: l, queue: q, autoAck: o.AutoAck, out: make(chan []*broker.Delivery, o.Prefetch),
		outClosed: make(chan struct{}), done: make(chan struct{}), joined: make(chan struct{}), wakeup: make(chan struct{}, 1),
	}
}

// joinTimeout bounds the wait for an assignment. Kafka delays a group's first rebalance by 3 s, and
// again while members join (group.initial.rebalance.delay.ms). joinTimeout is longer than a run
// waits for its workers to connect, so that a run that starts without an assigned worker reports it
// as not connected.
const joinTimeout = 20 * time.Second

// awaitAssignment waits for the first assignment or the end of the connection.
func (b *consumerBase) awaitAssignment(ctx context.Context) {
	select {
	case <-b.joined:
	case <-time.After(joinTimeout):
	case <-ctx.Done():
	case <-b.conn.ctx.Done():
	}
}

// opened returns c, or the error if the connection ended while joining the group.
func (b *consumerBase) opened(c broker.Consumer) (broker.Consumer, error) {
	if !b.conn.ended() {
		return c, nil
	}
	<-b.done
	return nil, b.Err()
}

// markJoined unblocks awaitAssignment. The caller holds mu.
func (b *consumerBase) markJoined() {
	select {
	case <-b.joined:
	default:
		close(b.joined)
	}
}

// deliver sends a batch to the worker.
func (b *consumerBase) deliver(batch []*broker.Delivery, ack func(tag uint64, multiple bool) error) {
	if len(batch) == 0 {
		return
	}
	last := batch[len(batch)-1].Tag // read before the worker owns the batch
	select {
	case b.out <- batch:
	case <-b.conn.ctx.Done(): // out can only be full with auto-ack or after the prefetch was raised
	}
	if b.autoAck {
		_ = ack(last, true) // fails only if the connection has ended
	}
}

// settle removes the delivery with this tag from open, or with multiple all up to it, and calls
// apply for each while holding b.mu. operation names the call in the error.
func settle[M any](b *consumerBase, open *broker.Unsettled[M], operation string, tag uint64, multiple bool, apply func(M)) error {
	if b.conn.ended() {
		return fmt.Errorf("%s: %w", operation, broker.ErrClosed)
	}
	b.mu.Lock()
	for _, item := range open.Take(tag, multiple) {
		apply(item)
	}
	b.mu.Unlock()
	notify.Send(b.wakeup)
	return nil
}

// closeDeliveries closes out, unless it is closed already. Only run may call it.
func (b *consumerBase) closeDeliveries() {
	select {
	case <-b.outClosed:
	default:
		close(b.out)
		close(b.outClosed)
	}
}

// shutdown releases the consumer's resources. run calls it after the connection has ended.
func (b *consumerBase) shutdown(r reader) {
	b.closeDeliveries()
	b.layout.removeReader(r)
	b.conn.CloseAllowingRebalance()
	b.background.Wait()
	close(b.done)
}

// Deliveries implements broker.Consumer.
func (b *consumerBase) Deliveries() <-chan []*broker.Delivery { return b.out }

// Done implements broker.Consumer.
func (b *consumerBase) Done() <-chan struct{} { return b.done }

// Err implements broker.Consumer.
func (b *consumerBase) Err() error { return errOf(b.conn, b.done) }

// Abort implements broker.Consumer. A consumer group notices only after the session timeout. In a
// share group the brokers release the acquired records immediately.
func (b *consumerBase) Abort() { b.conn.end(errAborted) }

// Cancel implements broker.Consumer. The consumer stays in its group until Close, so that it can
// still settle its deliveries.
func (b *consumerBase) Cancel() error {
	b.mu.Lock()
	b.cancelled = true
	b.mu.Unlock()
	notify.Send(b.wakeup)
	return nil
}

func (b *consumerBase) source() *queue { return b.queue }

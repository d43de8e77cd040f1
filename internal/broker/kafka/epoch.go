package kafka

import (
	"context"
	"fmt"
	"sync"
	"time"

	"spillway/internal/broker"
)

// epoch is what consumers of both kinds of groups have in common: what they give to the worker, and how they end.
type epoch struct {
	conn    *connection
	layout  *layout
	queue   *queue
	autoAck bool
	out     chan []*broker.Delivery // has room for as many batches as there can be unsettled deliveries
	noMore  chan struct{}           // closed with out
	done    chan struct{}
	joined  chan struct{}  // closed when the consumer has its first assignment
	turn    chan struct{}  // one token: run may have something to do
	others  sync.WaitGroup // what runs beside run

	mu        sync.Mutex // guards all below, and what the consumer has
	cancelled bool       // nothing more is handed over
	closing   bool       // nobody settles anything any more
}

// newEpoch returns one whose connection is not open.
func (d *Driver) newEpoch(l *layout, q *queue, o broker.ConsumerOptions) *epoch {
	return &epoch{
		conn: d.newConnection(), layout: l, queue: q, autoAck: o.AutoAck, out: make(chan []*broker.Delivery, o.Prefetch),
		noMore: make(chan struct{}), done: make(chan struct{}), joined: make(chan struct{}), turn: make(chan struct{}, 1),
	}
}

// joinWithin bounds the wait for the assignment. Kafka delays the first one of a group by 3 s, and again while members join
// (group.initial.rebalance.delay.ms). It is longer than a run waits for its connections, so that a run says when it begins without them.
const joinWithin = 20 * time.Second

// awaitPartition waits for the assignment, or for the end of the connection.
func (e *epoch) awaitPartition(ctx context.Context) {
	select {
	case <-e.joined:
	case <-time.After(joinWithin):
	case <-ctx.Done():
	case <-e.conn.ctx.Done():
	}
}

// opened returns the consumer, or why its group has refused it.
func (e *epoch) opened(c broker.Consumer) (broker.Consumer, error) {
	if !e.conn.ended() {
		return c, nil
	}
	<-e.done
	return nil, e.Err()
}

// hasPartition ends that wait. The caller holds mu.
func (e *epoch) hasPartition() {
	select {
	case <-e.joined:
	default:
		close(e.joined)
	}
}

// wake leaves a token, unless one is there already.
func wake(token chan struct{}) {
	select {
	case token <- struct{}{}:
	default:
	}
}

// give hands deliveries to the worker.
func (e *epoch) give(batch []*broker.Delivery, ack func(tag uint64, multiple bool) error) {
	if len(batch) == 0 {
		return
	}
	last := batch[len(batch)-1].Tag // read while the batch is ours
	select {
	case e.out <- batch:
	case <-e.conn.ctx.Done(): // only where deliveries are acked as they come, or the prefetch was raised, can there be more than out has room for
	}
	if e.autoAck {
		_ = ack(last, true) // an error is the end of the connection
	}
}

// settle takes deliveries out of those that are open, and does something with each.
func settle[M any](e *epoch, open *broker.Unsettled[M], what string, tag uint64, multiple bool, with func(M)) error {
	if e.conn.ended() {
		return fmt.Errorf("%s: %w", what, broker.ErrClosed)
	}
	e.mu.Lock()
	for _, one := range open.Take(tag, multiple) {
		with(one)
	}
	e.mu.Unlock()
	wake(e.turn)
	return nil
}

// closeDeliveries is run's alone.
func (e *epoch) closeDeliveries() {
	select {
	case <-e.noMore:
	default:
		close(e.out)
		close(e.noMore)
	}
}

// over is the last that run does, when the connection has ended.
func (e *epoch) over(r reader) {
	e.closeDeliveries()
	e.layout.leave(r)
	e.conn.CloseAllowingRebalance()
	e.others.Wait()
	close(e.done)
}

// Deliveries implements broker.Consumer.
func (e *epoch) Deliveries() <-chan []*broker.Delivery { return e.out }

// Done implements broker.Consumer.
func (e *epoch) Done() <-chan struct{} { return e.done }

// Err implements broker.Consumer.
func (e *epoch) Err() error { return errOf(e.conn, e.done) }

// Abort implements broker.Consumer. A consumer group knows nothing of it before the session is over. A share group's brokers take back at once what they
// have lent.
func (e *epoch) Abort() { e.conn.end(errAborted) }

// Cancel implements broker.Consumer. The consumer stays in its group until Close, since it still settles what it has.
func (e *epoch) Cancel() error {
	e.mu.Lock()
	e.cancelled = true
	e.mu.Unlock()
	wake(e.turn)
	return nil
}

func (e *epoch) of() *queue { return e.queue }

package inbox

import (
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/postgres"
)

// dispatch starts a lane (a goroutine that sends batches) if a batch is due and fewer than
// BatchOptions.Lanes are running. If no batch is due, it arms the linger timer. The caller holds
// mu.
func (b *batchInbox) dispatch() {
	if !b.due() {
		b.armTimer()
		return
	}
	if b.lanes < b.options.Lanes { // otherwise the next lane to finish takes the batch
		b.lanes++
		go b.lane()
	}
}

// due reports whether a batch should be sent. The caller holds mu.
func (b *batchInbox) due() bool {
	switch n := len(b.waiting); {
	case n == 0:
		return false
	case n >= b.options.Size || b.options.Linger == 0 || b.closed:
		return true
	default:
		return time.Since(b.waiting[0].arrived) >= b.options.Linger
	}
}

// armTimer sets the linger timer for the oldest call, unless it is already set. If that call leaves
// the queue, the timer fires early and is set again. The caller holds mu.
func (b *batchInbox) armTimer() {
	if len(b.waiting) == 0 || b.timerSet {
		return
	}
	b.timerSet = true
	remaining := b.options.Linger - time.Since(b.waiting[0].arrived)
	if b.timer == nil {
		b.timer = time.AfterFunc(remaining, b.onLingerExpired)
		return
	}
	b.timer.Reset(remaining)
}

// onLingerExpired runs when the timer fires.
func (b *batchInbox) onLingerExpired() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.timerSet = false
	b.dispatch()
}

// withdraw removes a call from the queue. If the call is already in a batch, it returns that batch.
func (b *batchInbox) withdraw(c *call) *flight {
	b.mu.Lock()
	defer b.mu.Unlock()
	if c.flight != nil {
		return c.flight
	}
	if i := slices.Index(b.waiting, c); i >= 0 {
		b.waiting = slices.Delete(b.waiting, i, i+1)
	}
	return nil
}

// closeQueue closes the queue to new calls and sends the queued ones.
func (b *batchInbox) closeQueue() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
	if b.timer != nil {
		b.timer.Stop()
	}
	b.dispatch()
	b.signalIdle()
}

// signalIdle unblocks Close once the last lane has ended. The caller holds mu.
func (b *batchInbox) signalIdle() {
	if !b.closed || b.lanes > 0 { // after Close, a lane ends only when the queue is empty
		return
	}
	select {
	case <-b.idle:
	default:
		close(b.idle)
	}
}

// lane sends batches until none is due. It acquires the connection before it dequeues the messages,
// so until then they can still be withdrawn, and more can join.
func (b *batchInbox) lane() {
	for {
		conn, err := postgres.Acquire(b.ctx, b.pool)
		f := b.nextBatch()
		if f != nil {
			f.execute(conn, err)
		}
		if conn != nil {
			conn.Release() // the pool discards a broken connection
		}

		if f == nil {
			return
		}
	}
}

// nextBatch dequeues the next batch. If none is due, it returns nil, and the lane must end.
func (b *batchInbox) nextBatch() *flight {
	b.mu.Lock()
	defer b.mu.Unlock()

	if !b.due() {
		b.lanes--
		b.armTimer()
		b.signalIdle()
		return nil
	}

	n := min(len(b.waiting), b.options.Size)
	f := newFlight(b.ctx, b.options.Order, slices.Clone(b.waiting[:n]))
	b.waiting = slices.Delete(b.waiting, 0, n)

	for _, c := range f.calls {
		c.flight = f
	}
	return f
}

// execute runs the batch on conn, or fails it with err if there is no connection.
func (f *flight) execute(conn *pgxpool.Conn, err error) {
	defer f.cancel(nil)
	if err != nil {
		f.completeAll(f.calls, outcome{err: err})
		return
	}
	f.run(conn.Conn())
}

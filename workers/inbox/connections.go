package inbox

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/postgres"
)

// Waits sums the waits for a connection that [WithConnections] causes. It is safe for concurrent use.
type Waits struct{ count, nanoseconds atomic.Int64 }

// Sum returns their number and their total time.
func (w *Waits) Sum() (int64, time.Duration) {
	return w.count.Load(), time.Duration(w.nanoseconds.Load())
}

// WithConnections returns an inbox that holds at most n connections of i at once, as if it had a pool of that size. It
// returns i if n is 0, or if i is not from [NewTransaction] or [NewStatement].
func WithConnections(i Inbox, n int, waits *Waits) Inbox {
	shared, hasPool := i.(*perMessageInbox)
	if !hasPool || n == 0 {
		return i
	}
	own := *shared
	own.limit = &connectionLimit{inUse: make(chan struct{}, n), waits: waits}
	return &own
}

// connectionLimit is a semaphore that serves its waiters in order. Nil is no limit.
type connectionLimit struct {
	inUse chan struct{}
	waits *Waits
}

func (l *connectionLimit) enter(ctx context.Context) error {
	if l == nil {
		return nil
	}
	select {
	case l.inUse <- struct{}{}:
		return nil
	default:
	}

	started := time.Now()
	l.waits.count.Add(1)
	defer func() { l.waits.nanoseconds.Add(int64(time.Since(started))) }()
	select {
	case l.inUse <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", postgres.ErrNoConnection, ctx.Err())
	}
}

func (l *connectionLimit) leave() {
	if l != nil {
		<-l.inUse
	}
}

// acquire returns a connection once it has been held for hold, and how long it took to get it. The caller passes it to
// release, unless there is an error.
func (s *perMessageInbox) acquire(ctx context.Context, hold time.Duration) (*pgxpool.Conn, time.Duration, error) {
	started := time.Now()
	if err := s.limit.enter(ctx); err != nil {
		return nil, time.Since(started), err
	}
	conn, err := postgres.Acquire(ctx, s.pool)
	wait := time.Since(started)
	if err != nil {
		s.limit.leave()
		return nil, wait, err
	}

	if hold > 0 {
		select {
		case <-time.After(hold):
		case <-ctx.Done():
			s.release(conn)
			return nil, wait, fmt.Errorf("hold the connection: %w", ctx.Err())
		}
	}
	return conn, wait, nil
}

func (s *perMessageInbox) release(conn *pgxpool.Conn) {
	conn.Release() // the pool discards a connection that is closed or in a transaction
	s.limit.leave()
}

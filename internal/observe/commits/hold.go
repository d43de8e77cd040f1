package commits

import (
	"context"
	"time"

	"spillway/internal/postgres/decoding"
)

// holdRequest waits for a commit of one shape.
type holdRequest struct {
	shape     string
	skipsLeft int                  // commits of other shapes that may still pass; belongs to the reader's goroutine
	matched   chan decoding.Commit // closed if too many were skipped
	released  chan struct{}
}

// maxSkipped is the number of commits after which a shape is given up. A regular one has a share of at
// least a tenth of the most frequent.
const maxSkipped = 200

// holdIfRequested passes a commit to the request that waits for it, and returns when that has released it.
func (h handler) holdIfRequested(shape string, c decoding.Commit) {
	t := h.hold.Load()
	if t == nil || shape == "" {
		return
	}
	t.skipsLeft--
	if shape != t.shape && t.skipsLeft > 0 || !h.hold.CompareAndSwap(t, nil) {
		return
	}
	if shape != t.shape {
		close(t.matched)
		return
	}
	t.matched <- c
	select {
	case <-t.released:
	case <-h.stopped:
	}
}

// Shapes returns the regular shapes of the service's transactions so far, the most frequent first, and the
// number of its commits.
func (o *Observer) Shapes() (shapes []string, commits int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.log.Shapes(), o.log.Commits()
}

// gapPoll is how often Hold checks that the reader still runs.
const gapPoll = 100 * time.Millisecond

// Hold waits for the next commit of a shape. If its session waits for the response, Hold calls act with a
// function that ends that session. The reader must be the synchronous standby. seen is false if no such
// commit came.
func (o *Observer) Hold(ctx context.Context, shape string, act func(terminate func() bool)) (seen bool, err error) {
	t := &holdRequest{shape: shape, skipsLeft: maxSkipped, matched: make(chan decoding.Commit, 1), released: make(chan struct{})}
	o.hold.Store(t)
	defer close(t.released)
	defer o.hold.CompareAndSwap(t, nil)
	for tick := time.Tick(gapPoll); o.gap.Load() == nil; {
		select {
		case c, caught := <-t.matched:
			if !caught {
				return false, nil
			}
			return true, o.actOn(ctx, c, act)
		case <-ctx.Done():
			return false, nil
		case <-tick:
		}
	}
	return false, *o.gap.Load()
}

func (o *Observer) actOn(ctx context.Context, c decoding.Commit, act func(terminate func() bool)) error {
	pid, err := decoding.Waiting(ctx, o.cfg.Reader.Pool, c)
	if pid != 0 {
		act(func() (gone bool) {
			gone, err = decoding.Terminate(ctx, o.cfg.Reader.Pool, c, pid)
			return gone
		})
	}
	return err
}

// FailWrites makes two writes fail for each table that the service has written.
func (o *Observer) FailWrites(ctx context.Context, at decoding.Moment) (*decoding.Failures, error) {
	o.mu.Lock()
	tables := o.log.Tables()
	o.mu.Unlock()
	return decoding.FailWrites(ctx, o.cfg.Reader.Pool, int(o.failures.Add(1)), tables, at)
}

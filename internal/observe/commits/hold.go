package commits

import (
	"context"
	"slices"
	"time"

	"spillway/internal/observe/attribution"
	"spillway/internal/postgres/decoding"
)

// holdRequest waits for a commit on one of some paths.
type holdRequest struct {
	shapes    []attribution.Path
	path      attribution.Path     // that of the matched commit
	skipsLeft int                  // commits of other shapes that may still pass; belongs to the reader's goroutine
	matched   chan decoding.Commit // closed if too many were skipped
	released  chan struct{}
}

// maxSkipped is the number of commits after which a shape is given up. A regular one has a share of at
// least a tenth of the most frequent.
const maxSkipped = 200

// holdIfRequested passes a commit to the request that waits for it, and returns when that has released it.
func (h handler) holdIfRequested(messageType int, c decoding.Commit) {
	t := h.hold.Load()
	if t == nil || h.tx.Shape() == "" {
		return
	}
	path := h.tx.Path(messageType)
	t.skipsLeft--
	matches := slices.Contains(t.shapes, path)
	keepsWaiting := !matches && t.skipsLeft > 0
	if keepsWaiting || !h.hold.CompareAndSwap(t, nil) {
		return
	}
	if !matches {
		close(t.matched)
		return
	}
	t.path = path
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
	for _, path := range o.paths.Shapes() {
		shapes = append(shapes, path.Writes)
	}
	return shapes, o.log.Commits()
}

// gapPoll is how often Hold checks that the reader still runs.
const gapPoll = 100 * time.Millisecond

// Hold waits for the next commit of one of the shapes. If its session waits for the response, Hold calls act with a
// function that ends that session. The reader must be the synchronous standby. It returns the shape, or
// the zero value if no such commit came.
func (o *Observer) Hold(ctx context.Context, shapes []attribution.Path, act func(terminate func() bool)) (seen attribution.Path, err error) {
	t := &holdRequest{shapes: shapes, skipsLeft: maxSkipped, matched: make(chan decoding.Commit, 1), released: make(chan struct{})}
	o.hold.Store(t)
	defer close(t.released)
	defer o.hold.CompareAndSwap(t, nil)
	for tick := time.Tick(gapPoll); o.gap.Load() == nil; {
		select {
		case c, caught := <-t.matched:
			if !caught {
				return seen, nil
			}
			return t.path, o.actOn(ctx, c, act)
		case <-ctx.Done():
			return seen, nil
		case <-tick:
		}
	}
	return seen, *o.gap.Load()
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

package commits

import (
	"context"
	"slices"
	"time"

	"spillway/internal/observe/attribution"
	"spillway/internal/postgres/decoding"
)

// holdRequest waits for a commit of a regular shape that is not yet tried.
type holdRequest struct {
	tried    []attribution.Path
	path     attribution.Path     // that of the matched commit
	matched  chan decoding.Commit // closed if too many were skipped
	released chan struct{}

	skippedCommits, skippedMessages int // belong to the reader's goroutine
}

// Hold gives up after this many other messages, in at least this many commits. A regular shape should have come by then,
// since it is at least a tenth as frequent as the most frequent one.
const (
	maxSkippedMessages = 200
	maxSkippedCommits  = 50
)

// holdIfRequested passes a commit to the request that waits for it, and returns when that has released it.
func (h handler) holdIfRequested(messageType int, c decoding.Commit) {
	request := h.hold.Load()
	if request == nil || h.tx.Shape() == "" {
		return
	}
	path := h.tx.Path(messageType)
	request.skippedCommits++
	request.skippedMessages += max(1, len(h.tx.Messages()))
	matches := slices.Contains(h.UnmetShapes(request.tried), path) // the shapes change as the tables fill
	mayStillCome := request.skippedMessages < maxSkippedMessages || request.skippedCommits < maxSkippedCommits
	keepsWaiting := !matches && mayStillCome
	if keepsWaiting || !h.hold.CompareAndSwap(request, nil) {
		return
	}
	if !matches {
		close(request.matched)
		return
	}
	request.path = path
	request.matched <- c
	select {
	case <-request.released:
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

// Hold lets a fault strike after a commit, but before the service learns of it. The reader must be the synchronous
// standby: while Hold blocks the reader, PostgreSQL withholds its response to the commit.
//
// Hold waits for the next commit of a regular shape besides the tried ones. If the commit's session waits for the response,
// Hold calls act with a function that ends that session. It returns the shape, or the zero value if no such commit came.
func (o *Observer) Hold(ctx context.Context, tried []attribution.Path, act func(terminate func() bool)) (seen attribution.Path, err error) {
	request := &holdRequest{tried: tried, matched: make(chan decoding.Commit, 1), released: make(chan struct{})}
	o.hold.Store(request)
	defer close(request.released)
	defer o.hold.CompareAndSwap(request, nil)
	for tick := time.Tick(gapPoll); o.gap.Load() == nil; {
		select {
		case c, caught := <-request.matched:
			if !caught {
				return seen, nil
			}
			return request.path, o.actOn(ctx, c, act)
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

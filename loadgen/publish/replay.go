package publish

import (
	"context"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
)

// Replay creates deliberate duplicates: each chosen message is published once more with the same
// id, when the time After has passed since its confirm. A republish, in contrast, repeats a message
// that was not confirmed.
type Replay struct {
	Chosen func(seq int64) bool // nil chooses none
	After  time.Duration
	// Immediate chooses messages whose replay follows at once, without waiting for the confirm, so that the
	// two race at the consumers. nil chooses none.
	Immediate func(seq int64) bool
}

// race is a message that is in flight twice. The copy that is confirmed first counts as the original.
type race struct {
	confirmed atomic.Bool
	finished  atomic.Int32
}

// settle records the outcome of one copy. final is set for the last one.
func (r *race) settle(o broker.Outcome) (isReplay, final bool) {
	isReplay = r.confirmed.Load()
	if o == broker.Confirmed {
		r.confirmed.Store(true)
	}
	return isReplay, !needsRepublish(o) && r.finished.Add(1) == 2
}

// republishAndReplay sends all due republishes and replays, and returns the time until the next is due.
func (p *Publisher) republishAndReplay(ctx context.Context) time.Duration {
	for {
		wait := p.republishDue(ctx)
		s, replayWait, ok := p.replays.take()
		if !ok {
			return min(wait, replayWait)
		}

		i, ok := p.acquireSlot(ctx, p.cfg.Base.Now()+maxReplayWait, nil)
		if !ok {
			p.replays.add(s, replayRetryDelay)
			return 0
		}

		p.window.slots[i] = s
		p.send(ctx, i)
	}
}

// A replay waits for a slot for at most maxReplayWait, and new messages wait behind it. If it gets
// none, it lets them pass and tries again after replayRetryDelay.
const (
	maxReplayWait    = time.Second
	replayRetryDelay = 100 * time.Millisecond
)

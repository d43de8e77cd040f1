package run

import (
	"context"
	"math"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/observe/ledger"
	"spillway/internal/result"
)

const (
	// timerPoll is the interval at which a drain asks the broker for its timers.
	timerPoll = 250 * time.Millisecond
	// timerSlack is the time for a message to reach a consumer once the broker's timer has expired.
	timerSlack = 2 * time.Second
	// afterTimer is how long an extended drain goes on after the timer, for the consumers to catch up
	// and for an offset commit, which clients send every 5 s by default.
	afterTimer = 15 * time.Second
	// afterProgress is how long an extended drain goes on after the last message that was finished.
	afterProgress = 2 * result.StallTime
	// maxExtension bounds the wait for timers and for progress, since a visibility timeout can be 12 hours.
	maxExtension = 5 * time.Minute
	// usualPause is assumed for a pause of unknown length. It is the default session timeout of
	// librdkafka and the Java client.
	usualPause = 45 * time.Second
	// slowPoll is the longest time between two polls that counts as idle. Beyond it, a server or this
	// machine stood still, and so did the consumers.
	slowPoll = time.Second
)

// drainWatch decides when a drain's time is up, and records what a judgement of the remaining
// messages needs. Its times are offsets on the run's clock. A nil drainWatch has no deadline.
type drainWatch struct {
	start, timeout time.Duration
	mayExtend      bool                                              // see Options.DefaultDrain
	awaitsProgress bool                                              // see Options.AwaitProgress
	timer          func(ctx context.Context) (admin.Progress, error) // may be nil

	progress   admin.Progress // as of polledAt
	polledAt   time.Duration
	heldUntil  time.Duration // when what the broker hid at the start has come back; 0 if it hid nothing
	pausedAt   time.Duration // when the broker was last seen paused; 0 if never
	pausedBy   string        // the Timer of that pause
	finishedAt time.Duration // when a message was last finished, plus the time that is excused
	movedAt    time.Duration // when the drain last saw a message finished, plus the slow polls since; 0 if never
	observedAt time.Duration // the latest poll

	sampled           bool
	hasWork           bool   // a message was in the work queues or with a consumer at the latest poll
	finished          int64  // handled and parked messages
	ready, unresolved lowest // by the counts of the broker and of the ledger
	waiting           int    // see result.Drain.Waiting
}

// lowest is the lowest positive count so far, or 0 before the first.
type lowest int

// lower takes in a count, and reports whether it is below an earlier lowest.
func (l *lowest) lower(n int) bool {
	fell := n > 0 && n < int(*l)
	if fell || (n > 0 && *l == 0) {
		*l = lowest(n)
	}
	return fell
}

// observe takes in one poll of the drain.
func (w *drainWatch) observe(ctx context.Context, s *ledger.DrainState, c ledger.Counts) {
	if w == nil {
		return
	}

	now := s.View.At
	w.excuseSlowPoll(now)

	if w.timer != nil && (!w.sampled || now-w.polledAt >= timerPoll) {
		if p, err := w.timer(ctx); err == nil {
			w.progress = p
			w.polledAt = now
		} else if ctx.Err() == nil { // consumers cannot be blamed while the broker does not respond
			w.finishedAt = now
		}
	}

	if w.progress.Paused {
		w.pausedAt = now
		w.pausedBy = w.progress.Timer
	}

	if w.progress.Hidden > 0 {
		w.heldUntil = w.start + w.progress.Hold + timerSlack
	}

	// Duplicates, and all messages of a service without service.done, finish without a result.
	readyFell := w.ready.lower(s.Ready)
	unresolvedFell := w.unresolved.lower(s.View.Unresolved())
	waiting := max(0, s.View.Backlog+s.View.Held-w.progress.Hidden)
	if progressed := readyFell || unresolvedFell || c.Completed() != w.finished; progressed && w.sampled {
		w.finishedAt = now
		w.movedAt = now
		w.waiting = waiting
	} else if !w.sampled || waiting < w.waiting {
		w.waiting = waiting
	}

	w.sampled = true
	w.finished = c.Completed()
	w.hasWork = s.View.Backlog+s.View.Held > 0
}

func (w *drainWatch) excuseSlowPoll(now time.Duration) {
	if excess := now - max(w.start, w.observedAt) - slowPoll; excess > 0 {
		w.finishedAt = max(w.finishedAt, w.pausedAt) + excess
		if w.movedAt > 0 {
			w.movedAt += excess
		}
	}
	w.observedAt = now
}

// deadline returns when the drain's time is up, as far as is known.
func (w *drainWatch) deadline() time.Duration {
	if w == nil {
		return math.MaxInt64
	}

	end := w.start + w.timeout
	extended := end
	if timer := max(w.heldUntil, w.pausedAt); w.mayExtend && timer > 0 && w.heldUntil <= end+maxExtension {
		extended = max(extended, timer+afterTimer)
	}
	if w.awaitsProgress && w.movedAt > 0 {
		extended = max(extended, w.movedAt+afterProgress)
	}
	return min(extended, end+maxExtension)
}

// result returns the state of a drain that has ended.
func (w *drainWatch) result(now time.Duration, completed bool) *result.Drain {
	w.excuseSlowPoll(now)
	idle := now - max(w.finishedAt, w.pausedAt)
	d := &result.Drain{Completed: completed, IdleSeconds: idle.Seconds(), Waiting: int64(w.waiting), Hidden: int64(w.progress.Hidden)}

	needed := time.Duration(0)
	timer := w.pausedBy
	switch {
	case completed:
	case w.progress.Paused:
		needed = now - w.start + usualPause
	case w.pausedAt > 0 && now-w.pausedAt < result.StallTime:
		needed = w.pausedAt - w.start + afterTimer
	case now < w.heldUntil && (idle >= minIdleTime || !w.hasWork): // busy consumers always have some messages hidden
		needed = w.heldUntil - w.start + afterTimer
		timer = w.progress.Timer
	}

	if needed > 0 {
		d.Timer = timer
		d.NeededSeconds = result.Seconds(needed)
	}
	return d
}

package completion

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/sys/notify"
)

// This file polls for the messages that the service has handled.

// A slow poll is followed by a pause nine times as long, so that polling does not starve the
// service. The pause is capped at the poll timeout, because a frozen server also makes a poll slow,
// and the run cannot finish draining before the next poll.
const (
	pollInterval = 250 * time.Millisecond
	pauseFactor  = 9
	maxPollPause = PollTimeout
)

// PauseAfter returns the pause after a poll of the given duration.
func PauseAfter(took time.Duration) time.Duration { return min(pauseFactor*took, maxPollPause) }

// Start implements lifecycle.Part.
func (w *Watcher) Start(hardStopCtx context.Context) error {
	w.polling.Start(hardStopCtx, func(ctx context.Context) {
		for {
			start := time.Now()
			w.poll(ctx, false)
			leastPause := max(PauseAfter(time.Since(start)), w.cfg.Effects.pause())
			if !broker.Wait(ctx, leastPause) {
				return
			}
			select {
			case <-time.After(pollInterval - leastPause):
			case <-w.pollWanted:
			case <-ctx.Done():
				return
			}
		}
	})
	return nil
}

// PollSoon brings the next poll forward, as far as the pause after a slow one allows.
func (w *Watcher) PollSoon() {
	notify.Send(w.pollWanted)
}

// Finish implements lifecycle.Part. The service has exited, so this poll sees its last results.
func (w *Watcher) Finish(ctx context.Context) {
	w.polling.Stop()
	broker.Within(ctx, disconnectTimeout, disconnectPoll, func() bool { return w.connections() == 0 })
	w.CheckConnected()
	w.poll(ctx, true)
}

// poll reports new results. Whatever a failed poll misses is found by the next one, or by the
// audit.
func (w *Watcher) poll(ctx context.Context, last bool) {
	start := time.Now()
	w.cfg.Effects.poll(ctx, last)
	done := w.done()
	rows, err := done.Poll(ctx, last)
	_, fromCommit := done.(fromCommits)
	if !fromCommit && len(rows) > 0 {
		w.catchUp(ctx)
	}
	w.pollSucceeded = w.pollSucceeded || err == nil
	w.firstErr = cmp.Or(w.firstErr, err)
	for _, r := range rows {
		w.addObservation(r, fromCommit)
	}
	for _, seq := range w.observedMessages() {
		w.reportHandled(seq, last)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.polledAt = start
	if err != nil {
		w.polledAt = time.Time{}
	}
	w.updateAges(w.cfg.Base.Offset(start))
	w.endedBeforePoll = w.endedSincePoll
	w.endedSincePoll = 0
}

// recordEndAge records the age at which a message ended, as precise as lifecycle.History has it.
func (w *Watcher) recordEndAge(m *message, at time.Duration) {
	w.endedSincePoll = max(w.endedSincePoll, (at - m.due).Truncate(time.Millisecond))
}

// catchUp waits for the commits of the rows that a poll has returned. If the wait fails, a message's latency ends at
// its ack instead of its commit.
func (w *Watcher) catchUp(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, PollTimeout)
	defer cancel()
	_ = w.cfg.Commits.CatchUp(ctx)
}

// addObservation records that a poll has returned a message. Only the first row from service.done counts, whereas
// a row from the commits replaces the previous one.
func (w *Watcher) addObservation(r Row, fromCommit bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	isFurtherRow := w.observations[r.Seq] != nil && !fromCommit
	if w.unresolved[r.Seq] == nil || isFurtherRow {
		return
	}
	s := &observation{Row: r, seen: w.cfg.Base.Now(), fromCommit: fromCommit}
	if !w.polledAt.IsZero() {
		s.notBefore = w.cfg.Base.Offset(w.polledAt)
	}
	w.observations[r.Seq] = s
}

func (w *Watcher) observedMessages() []int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Sorted(maps.Keys(w.observations))
}

// reportHandled reports an observed message as applied, unless it is too early for that.
func (w *Watcher) reportHandled(seq int64, last bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.observations[seq]
	m := w.unresolved[seq]
	now := w.cfg.Base.Now()
	if s == nil || w.timekeeper.postponed(s, m, now, last) {
		return
	}
	at, end := w.timekeeper.timeOf(s, m)
	w.addToStored(s, m, at)
	w.recordEnding(s, m, at)
	w.forget(seq)
	w.cfg.Commits.Forget(seq)
	w.cfg.Effects.expect(seq)
	w.handledAt = now
	w.addDone(seq, m, min(at, now))
	w.history.Undated = w.history.Undated || end == ""
	if end != "" {
		w.timekeeper.ends[end]++
		w.recordEndAge(m, min(at, now))
		w.wire.attempts.succeed(&m.delivery, min(at, now))
	}
	w.cfg.Observer.Handled(event.Handled{
		Seq: seq, Attempt: max(1, m.attempt), Scheduled: m.due, SentAt: m.sent, Finished: at, Result: event.Applied,
		Warmup: m.warmup || end == "", // either condition keeps the message out of the latencies
	})
	if !w.cfg.hasProxy() {
		w.cfg.Observer.Acked(1, now) // without a proxy the real ack is not seen, but a run without a ledger needs one to drain
		return
	}
	w.wire.checkDelivered(seq, m)
}

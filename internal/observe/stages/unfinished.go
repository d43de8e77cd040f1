package stages

import (
	"time"

	"spillway/internal/event"
	"spillway/internal/result"
)

// This file sums the stages of the messages that fail and never take effect: those that are parked, or still retried at
// the end. They often cause the problem of a run. A message that no handler has tried shows only in the depth of its queue.

// noteFailure keeps what only a built-in handler's event says of a message, at its first failure.
func (h *history) noteFailure(e *event.Handled) {
	if h.hasFailed || e.Warmup {
		return
	}
	h.hasFailed = true
	if e.SentAt == 0 || h.partial || e.Redriven {
		return
	}

	sent := max(e.SentAt, e.Scheduled)
	h.beforePublish = sent - e.Scheduled
	h.transit = max(0, h.firstDelivery-sent)
}

// Parked ends the history of a message.
func (t *Tracker) Parked(e event.Parked) {
	s := t.lockShard(e.Seq)
	defer s.mu.Unlock()
	t.endHistory(s, e.Seq, 0)
}

// EndHistories counts the messages that are still retried when a run ends, with their time so far.
func (t *Tracker) EndHistories(at time.Duration) {
	for i := range t.shards {
		s := t.lockShard(int64(i))
		for seq := range s.histories {
			t.endHistory(s, seq, at)
		}
		s.mu.Unlock()
	}
}

// endHistory adds a history to the unfinished ones, with its last retry delay up to an instant. What follows that delay is
// left out, since the broker may have parked the message unseen.
func (t *Tracker) endHistory(s *shard, seq int64, at time.Duration) {
	h := s.histories[seq]
	delete(s.histories, seq)
	if !h.hasFailed {
		return
	}
	if h.waiting && h.readyAt != never {
		h.advance(min(h.readyAt, at), RetryDelay)
	}

	transit := split(h.transit, s.confirms.latencyOf(seq), target{})
	h.spent[BeforePublish] = h.beforePublish
	h.spent[Broker] = transit.broker
	h.spent[Ready] += transit.rest

	totals := &s.totals[t.classOf(seq)]
	totals.unfinished++
	for stage, d := range h.spent {
		totals.unfinishedSeconds[stage] += d.Seconds()
	}
}

// UnfinishedMeans is Means for the messages that failed and never took effect. It returns nil if there are none.
func (t Totals) UnfinishedMeans(hidden ...Stage) *result.Stages {
	if t.unfinished == 0 {
		return nil
	}
	return Totals{Messages: t.unfinished, Seconds: t.unfinishedSeconds}.Means(hidden...)
}

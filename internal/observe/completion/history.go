package completion

import (
	"cmp"
	"time"

	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/validate/account"
)

// This file records in the history when each message ended, and when its first attempt did.

// History resolves the open messages from the audit's outcome, and returns when each message ended,
// or nil if that is unknown. Call it once.
func (w *Watcher) History(facts *lifecycle.Facts) *lifecycle.History {
	w.mu.Lock()
	defer w.mu.Unlock()
	seesNoEnds := w.isUnchecked() && !w.seesDeliveries()
	if seesNoEnds || !w.pollSucceeded {
		return nil
	}
	w.cutOffInside = w.isCutOffInside(facts)
	for e := range facts.Exceptions {
		if m := w.unresolved[e.Seq]; m != nil {
			w.resolve(e.Seq, m, e.Problems, facts)
			w.forget(e.Seq)
		}
	}
	for seq, m := range w.unresolved {
		w.resolve(seq, m, 0, facts)
	}
	for _, class := range w.history.ByClass {
		class.Undated = w.history.Undated
	}
	return w.history
}

// addToHistory calls add with the history of all messages, and with that of the message's class.
func (w *Watcher) addToHistory(seq int64, add func(*lifecycle.History)) {
	add(w.history)
	if w.cfg.ClassOf != nil {
		add(w.history.ByClass[w.cfg.ClassOf(seq)])
	}
}

// resolve adds a message without a result to the history, as of when it was last seen. One that
// vanished without being seen gets the end time 0, so it has no age.
func (w *Watcher) resolve(seq int64, m *message, problems account.Problem, facts *lifecycle.Facts) {
	end := cmp.Or(m.settled, m.parked)
	isLost := problems&account.Lost != 0 && facts.Account.Lost > 0
	isParkedOrLost := problems&account.Parked != 0 || isLost
	isWaiting := problems&(account.Stuck|account.EventPending) != 0
	mayBeWaiting := end == 0 && mayHaveWorkLeft(facts)
	isOnlySettled := end > 0 && m.parked == 0
	mayBeDropped := facts.Account.Drops.Setting != "" || (isLost && w.seesDeliveries())

	switch {
	case isWaiting:
		w.addOpen(seq, m)
	case mayBeDropped && m.attempt == 0: // without a known delivery it was no work, and must not count in a rate
	case isParkedOrLost:
		w.addDropped(seq, m, problems)
	case mayBeWaiting:
		w.addOpen(seq, m)
	case isOnlySettled && w.isUnchecked(): // such a run has no better sign that a message was handled
		w.addDone(seq, m, end)
	default:
		w.addDropped(seq, m, problems)
	}
}

// mayHaveWorkLeft reports whether a run ended before the service had finished. A drain can also time out on a broker's
// stale counts. The service has then long been idle, and the audit finds every queue empty.
func mayHaveWorkLeft(facts *lifecycle.Facts) bool {
	isIdle := facts.Drain != nil && facts.Drain.IdleSeconds >= result.StallTime.Seconds()
	isEmpty := facts.Account.Queued+facts.Account.NotAudited == 0
	return !facts.Drained && (!isIdle || !isEmpty)
}

// addDone adds a message that was handled to the history.
func (w *Watcher) addDone(seq int64, m *message, at time.Duration) {
	w.addToHistory(seq, func(h *lifecycle.History) {
		h.Done(m.due, at)
		h.Attempted(m.due, cmp.Or(m.retriedAt, at))
	})
}

// addOpen adds a message that was still waiting at the end of the run.
func (w *Watcher) addOpen(seq int64, m *message) {
	attemptEnd := m.retriedAt
	mayBeForwarded := w.wire.routes.forwards && !m.retried // to a further queue, in which it still waits
	if attemptEnd == 0 && m.mayComeBack() && !mayBeForwarded {
		attemptEnd = m.handedBack
	}

	w.addToHistory(seq, func(h *lifecycle.History) {
		h.Open(m.due)
		if attemptEnd > 0 {
			h.Attempted(m.due, attemptEnd)
		} else {
			h.Unattempted(m.due)
		}
	})
}

// addDropped adds a message that was parked, or that left the queues without a result.
func (w *Watcher) addDropped(seq int64, m *message, problems account.Problem) {
	end := cmp.Or(m.settled, m.parked)
	isParked := problems&account.Parked != 0 || m.parked > 0
	attemptEnd := m.retriedAt
	if attemptEnd == 0 && isParked {
		attemptEnd = end
	}

	w.addToHistory(seq, func(h *lifecycle.History) {
		h.Dropped(m.due, end)
		switch {
		case attemptEnd > 0:
			h.Attempted(m.due, attemptEnd)
		case w.cutOffInside && !isParked:
			h.Unattempted(m.due)
		default:
			h.Traceless(m.due, m.settled)
		}
	})
}

// isCutOffInside reports whether the drain ended while the service was working off messages that it had acked. Those
// without a result are then not known to be ignored.
func (w *Watcher) isCutOffInside(facts *lifecycle.Facts) bool {
	brokerIsEmpty := facts.Drain != nil && facts.Drain.Waiting == 0
	if facts.Drained || !brokerIsEmpty || !w.finishesLate {
		return false
	}

	for _, m := range w.unresolved {
		if m.parked == 0 && m.mayComeBack() { // the drain may have waited only for a retry
			return false
		}
	}
	return true
}

// minRetryDelay is how long a requeued message must be away to count as retried. Otherwise it has only waited again.
const minRetryDelay = 100 * time.Millisecond

// cameBack records that the message was delivered again.
func (m *message) cameBack(at time.Duration) {
	isRetry := m.copied || at-m.handedBack >= minRetryDelay
	if m.retriedAt == 0 && isRetry {
		m.retriedAt = m.handedBack
	}
}

package lifecycle

import "time"

// This file counts the unfinished messages of a user's service, wherever they wait. A message is unfinished from when it
// is due until its first attempt ends. That leaves out its time in retry tiers, which a service may keep in its own
// memory, and still shows every backlog, since first attempts wait in it too.

// waitSlot is the part of a slot that counts unfinished messages.
type waitSlot struct {
	due, left       int32         // messages that became due, and that ceased to be unfinished
	latestAttempted time.Duration // the latest due time of the messages whose first attempt ended
}

func (s waitSlot) plus(other waitSlot) waitSlot {
	return waitSlot{s.due + other.due, s.left + other.left, max(s.latestAttempted, other.latestAttempted)}
}

// Attempted records a message whose first attempt ended in an effect, a retry or a parking queue.
func (h *History) Attempted(due, at time.Duration) {
	at = max(due, at)
	h.Traceless(due, at)
	h.fastestAttempt = min(h.fastestAttempt, at-due)

	s := &h.slotAt(at).waits
	s.latestAttempted = max(s.latestAttempted, due)
}

// Traceless records a message that left the broker, and was never seen again. The service has ignored it, or still had
// it in its memory at the end.
func (h *History) Traceless(due, at time.Duration) {
	h.Unattempted(due)
	h.slotAt(max(due, at)).waits.left++
}

// Unattempted records a message that is known to have been unfinished until the end of the run.
func (h *History) Unattempted(due time.Duration) { h.slotAt(due).waits.due++ }

// Unfinished returns the number of unfinished messages at each of the ascending times, in total and for each class.
//
// A traceless message counts until a later one of its class is attempted. So ignored messages add little, whereas a
// backlog counts in full, since the attempted messages get older. A class that has only traceless messages, while others
// are attempted, counts as ignored. With inOrder, that rule holds for all messages. It is for a run that cannot tell
// which of them wait for a retry.
func (h *History) Unfinished(times []time.Duration, inOrder bool) (total []float64, byClass [][]float64) {
	if len(h.ByClass) == 0 {
		return h.unfinished(times, inOrder, true), nil
	}

	total = make([]float64, len(times))
	for _, class := range h.ByClass {
		mayBeIgnored := h.hasAttempt() && !class.hasAttempt()
		counts := class.unfinished(times, inOrder && !mayBeIgnored, !mayBeIgnored)
		byClass = append(byClass, counts)
		for i, n := range counts {
			total[i] += n
		}
	}
	return total, byClass
}

func (h *History) hasAttempt() bool { return h.fastestAttempt != never }

// unfinished is Unfinished for one history. The service's handlers cannot be seen, so a message is taken to be in one
// for as long as the fastest took.
func (h *History) unfinished(times []time.Duration, inOrder, countsTraceless bool) (counts []float64) {
	var running time.Duration
	if h.hasAttempt() {
		running = h.fastestAttempt
	}

	now := waitSum{history: h}
	overdue := waitSum{history: h}
	overtaken := waitSum{history: h}
	for _, at := range times {
		now.advance(at)
		overdue.advance(at - running)
		overtaken.advance(now.latestAttempted + h.width)

		var n int64
		if !inOrder {
			n = overdue.due - now.left
		}
		if countsTraceless {
			n = max(n, overdue.due-overtaken.due)
		}
		counts = append(counts, float64(max(0, n)))
	}
	return counts
}

// waitSum sums the slots of a history before a time that only rises.
type waitSum struct {
	history *History
	next    int // the first slot that is not in the sum

	due, left       int64
	latestAttempted time.Duration
}

func (s *waitSum) advance(until time.Duration) {
	h := s.history
	for ; s.next < min(len(h.slots), int(until/h.width)); s.next++ {
		waits := h.slots[s.next].waits
		s.due += int64(waits.due)
		s.left += int64(waits.left)
		s.latestAttempted = max(s.latestAttempted, waits.latestAttempted)
	}
}

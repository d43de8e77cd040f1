package lifecycle

import (
	"math"
	"time"
)

// History records when each message was due and when it finished. For a user's service the finish
// time arrives late, from a polled query, so the ages and rates sampled during a run are corrected
// from the History afterwards. Create it with NewHistory. It is not safe for concurrent use.
type History struct {
	// Undated is set if some messages were recorded with the poll time instead of their finish
	// time. Ages are then only upper bounds, and are not reported.
	Undated bool
	// ByClass has the history of each message class, for its owner to fill. It is nil without classes.
	ByClass []*History

	maxSlots       time.Duration // a count, typed like the indexes that it bounds
	width          time.Duration // width of a slot
	slots          []slot        // indexed by finish time
	oldestOpenDue  time.Duration // earliest due time of the unfinished messages
	longestSojourn time.Duration // maximum time from due to finish
	sealed         bool          // Age has been called

	fastestAttempt time.Duration // minimum time from due to the end of a first attempt, or never
}

// slot summarises the messages that finished in one interval.
type slot struct {
	earliestDue time.Duration // earliest due time; once sealed, includes all later slots
	longest     time.Duration // maximum time from due to finish
	ended, done int32         // ended: finished in any way; done: those recorded with Done

	waits waitSlot
}

// Slots are 10 ms wide for the first 2.9 hours, which take 40 MiB. Then their width doubles as
// often as needed.
const (
	slotWidth = 10 * time.Millisecond
	maxSlots  = 1 << 20
)

// never is later than any real time, and stands for "none" in a minimum of times.
const never = time.Duration(math.MaxInt64)

// NewHistory returns an empty history.
func NewHistory() *History {
	return &History{maxSlots: maxSlots, width: slotWidth, oldestOpenDue: never, fastestAttempt: never}
}

// WithClasses adds empty histories for n classes, which together take as much memory as h, and returns h.
func (h *History) WithClasses(n int) *History {
	for range n {
		class := NewHistory()
		class.maxSlots /= time.Duration(n)
		h.ByClass = append(h.ByClass, class)
	}
	return h
}

// Done records a message that was applied or, if effects are not checked, settled.
func (h *History) Done(due, at time.Duration) { h.end(due, at).done++ }

// Dropped records a message that was parked, discarded or lost.
func (h *History) Dropped(due, at time.Duration) { h.end(due, at) }

// Open records a message that was still waiting at the end of the run.
func (h *History) Open(due time.Duration) { h.oldestOpenDue = min(h.oldestOpenDue, due) }

func (h *History) end(due, at time.Duration) *slot {
	at = max(0, due, at)
	h.longestSojourn = max(h.longestSojourn, at-due)
	s := h.slotAt(at)
	s.earliestDue = min(s.earliestDue, due)
	s.longest = max(s.longest, at-due)
	s.ended++
	return s
}

// slotAt returns the slot of a time, adding it if needed. It is valid until the next call.
func (h *History) slotAt(at time.Duration) *slot {
	at = max(0, at)
	for at/h.width >= h.maxSlots {
		h.widen()
	}
	for len(h.slots) <= int(at/h.width) {
		h.slots = append(h.slots, slot{earliestDue: never})
	}
	return &h.slots[at/h.width]
}

// widen merges each pair of slots.
func (h *History) widen() {
	for i, s := range h.slots {
		if i%2 == 1 {
			first := h.slots[i/2]
			s = slot{min(first.earliestDue, s.earliestDue), max(first.longest, s.longest), first.ended + s.ended, first.done + s.done, first.waits.plus(s.waits)}
		}
		h.slots[i/2] = s
	}
	h.slots = h.slots[:(len(h.slots)+1)/2]
	h.width = 2 * h.width
}

// Age returns the age of the oldest unsettled message at the given time, excluding messages that
// finish in the same slot. Nothing may be recorded after the first call.
func (h *History) Age(at time.Duration) time.Duration {
	if !h.sealed {
		for i := len(h.slots) - 2; i >= 0; i-- {
			h.slots[i].earliestDue = min(h.slots[i].earliestDue, h.slots[i+1].earliestDue)
		}
		h.sealed = true
	}
	due := h.oldestOpenDue
	if next := int(max(0, at)/h.width) + 1; next < len(h.slots) {
		due = min(due, h.slots[next].earliestDue)
	}
	return ageAt(at, due)
}

// MaxAge returns the maximum age of any message, truncated to milliseconds. The age of unfinished
// messages is taken at the given time.
func (h *History) MaxAge(until time.Duration) time.Duration {
	return max(h.longestSojourn, ageAt(until, h.oldestOpenDue)).Truncate(time.Millisecond)
}

// LongestEnded returns the maximum age at which a message finished in [from, until), truncated as
// in MaxAge.
func (h *History) LongestEnded(from, until time.Duration) (longest time.Duration) {
	for _, s := range h.between(from, until) {
		longest = max(longest, s.longest)
	}
	return longest.Truncate(time.Millisecond)
}

// LevelRate returns how many messages of a backlog finished per second, from the time at which all instances were
// ready. If it has drained, the first and the last fifth are left out, and otherwise what follows the end of the load.
// It returns nil if too little remains to be timed.
func (h *History) LevelRate(ready, end time.Duration, drained bool) *float64 {
	shortest := 10 * h.width
	if h.Undated {
		shortest = 2 * time.Second
	}
	total, _ := h.Count(0, never)
	if drained {
		ready = max(ready, h.timeOf(total/5))
		end = h.timeOf(total - total/5)
	}
	ended, _ := h.Count(ready, end)
	if end-ready < shortest || (drained && ended < total/5) {
		return nil
	}
	return new(float64(ended) / (end - ready).Seconds())
}

// timeOf returns the end of the slot in which the n-th message finished.
func (h *History) timeOf(n int64) (at time.Duration) {
	for i := 0; i < len(h.slots) && n > 0; i++ {
		n -= int64(h.slots[i].ended)
		at += h.width
	}
	return at
}

// Count returns how many messages finished in [from, until), and how many of those were done.
func (h *History) Count(from, until time.Duration) (ended, done int64) {
	for _, s := range h.between(from, until) {
		ended += int64(s.ended)
		done += int64(s.done)
	}
	return ended, done
}

func (h *History) between(from, until time.Duration) []slot {
	end := min(max(0, until)/h.width, time.Duration(len(h.slots)))
	return h.slots[min(max(0, from)/h.width, end):end]
}

// ageAt returns the age of a message that was due at the given time, or 0 if there is none.
func ageAt(now, due time.Duration) time.Duration {
	if due == never {
		return 0
	}
	return max(0, now-due)
}

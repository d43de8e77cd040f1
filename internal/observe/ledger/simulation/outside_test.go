package simulation_test

import (
	"fmt"
	"time"

	"spillway/internal/event"
	"spillway/internal/observe/completion"
	"spillway/internal/observe/ledger"
)

// visibility is how much a run observes of a world's consumers.
type visibility uint8

const (
	inside  visibility = iota // built-in workers report every event
	byID                      // a user's service: completions by id, the rest by count
	byCount                   // a user's service: counts only
)

func visibilityOf(choice byte) visibility {
	switch choice / 4 % 8 {
	case 0:
		return byID
	case 1:
		return byCount
	default:
		return inside
	}
}

// outside is what a run knows of a user's service. It polls as package completion does.
type outside struct {
	late      bool          // counts are as stale as allowed; otherwise a poll follows every step
	polled    time.Duration // time of the last poll
	counted   time.Duration // when the broker last counted unacked messages
	held      int           // that count
	busy      time.Duration // when a message was last in progress
	unchecked completion.Unchecked

	done, knownParked map[int]bool // messages known to be done, and known to be parked
}

const (
	pollInterval  = time.Second
	countInterval = 5 * time.Second // of RabbitMQ's statistics
)

// poll reads the queue depths and the results once.
func (w *world) poll() {
	w.polled = w.now
	if !w.late || w.now >= w.counted+countInterval {
		w.held, w.counted = w.unacked(), w.now
	}
	where := ledger.QueueDepths{Ready: w.count(work), Held: w.held, Tiers: map[string]int{"retry": w.count(tier)}}
	if w.visibility == byCount {
		w.unchecked.SetDepths(w.now, where)
	} else {
		w.pollResults()
		w.ledger.SetDepths(w.now, where)
	}
	for i := range w.copies {
		if c := &w.copies[i]; c.where == inParking && !w.knownParked[c.seq] {
			w.knownParked[c.seq] = true
			w.ledger.Parked(event.Parked{Seq: int64(c.seq), Attempt: 1, At: w.now})
		}
	}
}

// canKnow reports whether a copy is observable outside its worker.
func (w *world) canKnow(c *copyOf) bool {
	return w.visibility == inside || (w.messages[c.seq].confirmed && !c.acked)
}

// unacked returns the broker's count of unacked messages.
func (w *world) unacked() (n int) {
	for i := range w.copies {
		if c := &w.copies[i]; c.where == inWorker && !c.acked {
			n++
		}
	}
	return n
}

// pollResults reports completed messages, as read from the service's database or events.
func (w *world) pollResults() {
	for i := range w.messages {
		if w.messages[i].hadEffect() && !w.done[i] {
			w.done[i] = true
			w.ledger.Delivered(event.Delivered{Seq: int64(i), Attempt: 1, At: w.now})
			w.ledger.Handled(event.Handled{Seq: int64(i), Attempt: 1, Finished: w.now, Result: event.Applied})
		}
	}
}

func (m *message) hadEffect() bool { return m.applied || m.refused || m.ignored }

// checkCounted compares the counts when they can be exact: they are fresh, and each unfinished
// message has one copy.
func (w *world) checkCounted(got ledger.View) error {
	if w.late {
		return nil
	}
	for i := range w.messages {
		m := &w.messages[i]
		places, _ := w.placesOf(i)
		under := places[work] + places[tier] + places[inWorker]
		due := number(m.confirmed && m.end == open && !m.hadEffect())
		if m.tangled || (!m.final && !m.confirmed) || int64(under) != due || w.early {
			return nil
		}
	}
	if w.visibility == byCount {
		if got.Backlog > max(0, w.count(work, inWorker)-got.Held) { // the last one may count as held longer than it is
			return fmt.Errorf("the ledger takes %d for ready, and there is %+v", got.Backlog, w.copies)
		}
		return nil
	}
	if got.Backlog != w.count(work) || got.Held != w.count(inWorker) || got.RetryDebt != w.count(tier) {
		return fmt.Errorf("the ledger counts %d ready, %d held and %d in tiers, and there is %+v", got.Backlog, got.Held, got.RetryDebt, w.copies)
	}
	return nil
}

// seenFromOutside reduces the truth to what is observable from outside: at most, that a message is
// done.
func (w *world) seenFromOutside() {
	for i := range w.messages {
		m := &w.messages[i]
		m.applied, m.refused, m.ignored = w.visibility == byID && m.hadEffect(), false, false
		m.intent.written = true
	}
}

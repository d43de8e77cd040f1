package worlds_test

import (
	"fmt"
	"time"

	"spillway/internal/event"
	"spillway/internal/experiment/service"
	"spillway/internal/measure/ledger"
)

// sight is how a run sees the workers of a world.
type sight uint8

const (
	inside sight = iota // they are ours, and tell everything
	told                // others wrote them: what is done is told by name, and where the rest lies by number
	untold              // nobody tells what is done, either
)

func sightOf(choice byte) sight {
	switch choice / 4 % 8 {
	case 0:
		return told
	case 1:
		return untold
	default:
		return inside
	}
}

// outside is what a run knows of workers that others wrote. It looks as package service does.
type outside struct {
	late      bool          // numbers are as old as they may be; else every step is followed by a look
	looked    time.Duration // last
	counted   time.Duration // when the broker counted last what workers hold
	held      int           // by then
	busy      time.Duration // when a message was last on its way
	unchecked service.Unchecked

	done, given map[int]bool // messages that it knows to be done, and to be parked
}

const (
	lookEvery  = time.Second
	countEvery = 5 * time.Second // of RabbitMQ's statistics
)

// see is one look.
func (w *world) see() {
	w.looked = w.now
	if !w.late || w.now >= w.counted+countEvery {
		w.held, w.counted = w.unacked(), w.now
	}
	where := ledger.Lying{Ready: w.count(work), Held: w.held, Tiers: map[string]int{"retry": w.count(tier)}}
	if w.sight == untold {
		w.unchecked.Lies(w.now, where)
	} else {
		w.hear()
		w.ledger.Lies(w.now, where)
	}
	for i := range w.copies {
		if c := &w.copies[i]; c.where == lot && !w.given[c.seq] {
			w.given[c.seq] = true
			w.ledger.Parked(event.Parked{Seq: int64(c.seq), Attempt: 1, At: w.now})
		}
	}
}

// canKnow reports whether anybody but its worker knows that a copy is there.
func (w *world) canKnow(c *copyOf) bool {
	return w.sight == inside || w.messages[c.seq].confirmed && !c.acked
}

// unacked is how many messages the broker knows to be with workers.
func (w *world) unacked() (n int) {
	for i := range w.copies {
		if c := &w.copies[i]; c.where == hand && !c.acked {
			n++
		}
	}
	return n
}

// hear learns what is done, from the service's database or its events.
func (w *world) hear() {
	for i := range w.messages {
		if w.messages[i].hadEffect() && !w.done[i] {
			w.done[i] = true
			w.ledger.Delivered(event.Delivered{Seq: int64(i), Attempt: 1, At: w.now})
			w.ledger.Handled(event.Handled{Seq: int64(i), Attempt: 1, Finished: w.now, Result: event.Applied})
		}
	}
}

func (m *message) hadEffect() bool { return m.applied || m.refused || m.ignored }

// checkCounted compares numbers where they can tell the truth: at the latest, and with one copy of each message that is not done.
func (w *world) checkCounted(got ledger.View) error {
	if w.late {
		return nil
	}
	for i := range w.messages {
		m := &w.messages[i]
		places, _ := w.placesOf(i)
		under := places[work] + places[tier] + places[hand]
		due := number(m.confirmed && m.end == open && !m.hadEffect())
		if m.tangled || !m.final && !m.confirmed || int64(under) != due || w.early {
			return nil
		}
	}
	if w.sight == untold {
		if got.Backlog > max(0, w.count(work, hand)-got.Held) { // the last one may count as held longer than it is
			return fmt.Errorf("the ledger takes %d for ready, and there is %+v", got.Backlog, w.copies)
		}
		return nil
	}
	if got.Backlog != w.count(work) || got.Held != w.count(hand) || got.RetryDebt != w.count(tier) {
		return fmt.Errorf("the ledger counts %d ready, %d held and %d in tiers, and there is %+v", got.Backlog, got.Held, got.RetryDebt, w.copies)
	}
	return nil
}

// seenFromOutside reduces the truth to what can be known there: that a message is done, or not even that.
func (w *world) seenFromOutside() {
	for i := range w.messages {
		m := &w.messages[i]
		m.applied, m.refused, m.ignored = w.sight == told && m.hadEffect(), false, false
		m.intent.written = true
	}
}

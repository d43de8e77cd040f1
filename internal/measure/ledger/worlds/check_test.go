package worlds_test

import (
	"errors"
	"fmt"
	"time"

	"spillway/internal/measure/ledger"
)

// look compares what the ledger says of ages and places with the truth.
func (w *world) look() error {
	if w.sight != inside && !w.late {
		w.see()
	}
	got := w.ledger.View(w.now)
	if err := w.checkEnding(got); err != nil {
		return err
	}
	if w.sight != inside {
		return w.checkCounted(got)
	}
	want := ledger.View{At: w.now}
	for i := range w.messages {
		m := &w.messages[i]
		if m.tangled || m.unheard != 0 && w.emptied <= m.unheard+got.Patience {
			return nil // no place is the right one, or nobody can know it yet
		}
		w.place(&want, i, m)
	}
	for i := range w.copies {
		if c := &w.copies[i]; c.where == lot || c.where == onTheWay {
			want.Parking = max(want.Parking, w.now-c.entered)
		}
	}
	if w.doubtful {
		want.Parking = got.Parking
	}
	if got.Work != want.Work || got.Retry != want.Retry || got.Parking != want.Parking || got.Unsettled != want.Unsettled ||
		got.Backlog != want.Backlog || got.Held != want.Held || got.Pending != want.Pending || got.RetryDebt != want.RetryDebt {
		return fmt.Errorf("the ledger sees\n  %+v, and there is\n  %+v", got, want)
	}
	return nil
}

// place counts a message where it is, as far as anybody can know: one that arrived unanswered and was returned later shows with its delivery.
func (w *world) place(v *ledger.View, seq int, m *message) {
	if m.shed || m.end != open || m.final && !m.known {
		return
	}
	at := -1
	for i := range w.copies {
		if w.copies[i].seq == seq {
			at = i
		}
	}
	if at < 0 {
		if !m.final && !m.known {
			v.Pending++
			v.Unsettled = max(v.Unsettled, w.now-m.born)
		}
		return // returned, or gone
	}
	v.Unsettled = max(v.Unsettled, w.now-m.born)
	switch c := &w.copies[at]; {
	case c.where == work, c.back:
		if !m.known {
			v.Pending++
			return
		}
		v.Backlog++
		v.Work = max(v.Work, w.now-c.entered)
	case c.where == hand:
		v.Held++
	case c.where == tier, c.where == delayed:
		v.RetryDebt++
		v.Retry = max(v.Retry, w.now-(c.due-delay))
	default: // parked
	}
}

// checkEnding holds the decision that nothing is left against what is left.
func (w *world) checkEnding(v ledger.View) error {
	signs := ledger.Signs{View: v, Ready: w.count(work, tier), Still: w.now - w.moved}
	left, waiting, tangled, unheard := false, false, false, false
	for i := range w.copies {
		c := &w.copies[i]
		m := &w.messages[c.seq]
		tangled = tangled || m.tangled
		left = left || m.end == open && c.where != lot && c.where != onTheWay && w.canKnow(c)
	}
	for i := range w.messages {
		m := &w.messages[i]
		waiting = waiting || !m.final && (!m.known || w.sight != inside)
		tangled = tangled || m.tangled
		unheard = unheard || m.unheard != 0 && w.emptied <= m.unheard+v.Patience
	}
	ending := signs.Ending()
	if w.sight != inside && waiting { // nobody drains before the producer is through
		return nil
	}
	if ending != ledger.Going && left && !tangled {
		return fmt.Errorf("nothing is left, says the drain, and there is %+v", w.copies)
	}
	soon := w.sight != inside && w.now < w.busy+2*v.Patience
	if ending == ledger.Going && len(w.copies) == w.count(lot, onTheWay) && !waiting && !unheard && !tangled && !soon {
		return fmt.Errorf("the drain goes on, and nothing is left: %+v", v)
	}
	return nil
}

// account is the sums that the world and the ledger must agree on.
type account struct {
	offered, shed, confirmed, returned, nacked, unknown, unanswered int64
	applied, refused, ignored                                       int64
	parked, queued, expired, lost, neverSent                        int64
}

// audit stops the workers, has the ledger make its account of what can be read, and compares it with the truth.
func (w *world) audit() error {
	if w.sight != inside {
		w.pass(time.Minute)
		if err := w.look(); err != nil {
			return err
		}
		w.seenFromOutside()
	}
	for worker := range w.workers {
		w.kill(byte(worker), 1)
	}
	truth := ledger.NewTruth(int64(len(w.messages)))
	if w.sight == untold {
		truth.Unwatched()
	}
	readable := w.readQueues(truth)
	truth.Kept(int64(len(w.copies) - readable))
	for i := range w.messages {
		m := &w.messages[i]
		if m.applied || m.refused || m.ignored {
			truth.Claimed(int64(i))
			truth.Effects(int64(i), number(m.applied), number(m.refused))
			truth.Ignored(int64(i), number(m.ignored))
		}
		if got := ledger.EffectBeyond(m.intent.had, m.intent.written && !m.intent.marked); m.applied && got == ledger.EffectMissing {
			return fmt.Errorf("the effect of message %d is missing, and its row is %+v", i, m.intent)
		}
	}
	w.ledger.Expired(w.now, truth.Expirable)
	a := w.ledger.Account(truth)
	got := account{
		a.Offered, a.Shed, a.Confirmed, a.Returned, a.Nacked, a.Unknown, a.Unanswered,
		a.Applied, a.Refused, a.Ignored, a.Parked, a.Queued, a.Expired, a.Lost + a.Settled, a.NeverSent,
	}
	want, copies, tangled := w.truth()
	if a.NotAudited > 0 && (copies > 0 || w.crashes) { // of so many nobody can say, and the account says so
		if short := want.lost + want.queued - got.lost - got.queued; short != a.NotAudited || got.lost > want.lost || a.Sound() == nil {
			return fmt.Errorf("%+v with %d not audited, want %+v", got, a.NotAudited, want)
		}
		got.lost, got.queued = want.lost, want.queued
	}
	if tangled && got.expired+got.lost+got.queued == want.expired+want.lost+want.queued { // one copy expired, another is lost, or where nobody sees it
		got.expired, got.lost, got.queued = want.expired, want.lost, want.queued
	}
	if copies > 0 && got.lost+got.queued == want.lost+want.queued { // a number cannot tell a copy of what is done from one of what is missing
		got.lost, got.queued = want.lost, want.queued
	}
	if got != want {
		return fmt.Errorf("the account is\n  %+v, want\n  %+v", got, want)
	}
	return errors.Join(a.Balance(), w.checkCounts())
}

// readQueues tells the truth of every message that can be read, and returns how many copies these are.
func (w *world) readQueues(truth *ledger.Truth) (n int) {
	for i := range w.copies {
		c := &w.copies[i]
		switch c.where {
		case work:
			truth.Stored(int64(c.seq), ledger.InWork)
		case tier:
			truth.Stored(int64(c.seq), ledger.InTier)
		case lot:
			truth.Stored(int64(c.seq), ledger.InParking)
		default:
			continue
		}
		n++
	}
	return n
}

// truth is the right account. hidden counts copies that nobody can read, of messages that are somewhere else too; tangled says that a message
// had another copy beside the one that expired in parking.
func (w *world) truth() (a account, hidden int, tangled bool) {
	for i := range w.messages {
		m := &w.messages[i]
		a.offered++
		switch {
		case m.shed:
			a.shed++
		case m.confirmed:
			a.confirmed++
		default:
			*[...]*int64{&a.unanswered, &a.confirmed, &a.returned, &a.nacked, &a.unknown}[m.last]++
		}
		places, unreadable := w.placesOf(i)
		switch {
		case m.applied:
			a.applied++
		case m.refused:
			a.refused++
		case m.ignored:
			a.ignored++
		case places[lot] > 0:
			a.parked++
		case places[work]+places[tier] > 0:
			a.queued++
		case unreadable > 0:
			a.queued++
			unreadable--
		case m.expired && m.end == parked:
			a.expired++
		case m.confirmed:
			a.lost++
		default:
			a.neverSent++
		}
		hidden += unreadable
		tangled = tangled || m.expired && (m.tangled || places[delayed]+places[onTheWay] > 0)
	}
	return a, hidden, tangled
}

func (w *world) placesOf(seq int) (n [lot + 1]int, unreadable int) {
	for i := range w.copies {
		if w.copies[i].seq == seq {
			n[w.copies[i].where]++
		}
	}
	return n, n[delayed] + n[onTheWay]
}

// checkCounts compares what the figures of a storm and the counters of a run are made of.
func (w *world) checkCounts() error {
	s := w.storm.Series()
	if got := [...]int{sum(s.Arrivals), sum(s.Returns)}; got != [...]int{len(w.messages), w.returns} {
		return fmt.Errorf("the storm counts %v arrivals and returns, want %d and %d", got, len(w.messages), w.returns)
	}
	if c := w.ledger.Counts(); c.Released != w.released && w.sight == inside {
		return fmt.Errorf("%d deliveries were let go of, says the ledger, and there were %d", c.Released, w.released)
	}
	return nil
}

func sum(bins []int) (total int) {
	for _, n := range bins {
		total += n
	}
	return total
}

func number(yes bool) int64 {
	if yes {
		return 1
	}
	return 0
}

package simulation_test

import (
	"errors"
	"fmt"
	"time"

	"spillway/internal/observe/ledger"
	"spillway/internal/validate/account"
)

// checkView compares the ledger's ages and counts with the truth.
func (w *world) checkView() error {
	if w.visibility != inside && !w.late {
		w.poll()
	}
	got := w.ledger.View(w.now)
	if err := w.checkDrainStatus(got); err != nil {
		return err
	}
	if w.visibility != inside {
		return w.checkCounted(got)
	}
	want := ledger.View{At: w.now}
	for i := range w.messages {
		m := &w.messages[i]
		if m.tangled || (m.unreported != 0 && w.emptied <= m.unreported+got.GracePeriod) {
			return nil // its place is ambiguous, or not knowable yet
		}
		w.place(&want, i, m)
	}
	for i := range w.copies {
		if c := &w.copies[i]; c.where == inParking || c.where == inTransit {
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

// place counts a message at its observable location. One that reached the broker without a confirm
// and was returned later appears only with its delivery.
func (w *world) place(v *ledger.View, seq int, m *message) {
	if m.shed || m.end != open || (m.final && !m.known) {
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
	case c.where == inWorker:
		v.Held++
	case c.where == tier, c.where == delayed:
		v.RetryDebt++
		v.Retry = max(v.Retry, w.now-(c.due-delay))
	default: // parked
	}
}

// checkDrainStatus compares the drain status with the messages that are really left.
func (w *world) checkDrainStatus(v ledger.View) error {
	signs := ledger.DrainState{View: v, Ready: w.count(work, tier), IdleFor: w.now - w.moved}
	left, waiting, tangled, unreported := false, false, false, false
	for i := range w.copies {
		c := &w.copies[i]
		m := &w.messages[c.seq]
		tangled = tangled || m.tangled
		left = left || (m.end == open && c.where != inParking && c.where != inTransit && w.canKnow(c))
	}
	for i := range w.messages {
		m := &w.messages[i]
		waiting = waiting || (!m.final && (!m.known || w.visibility != inside))
		tangled = tangled || m.tangled
		unreported = unreported || (m.unreported != 0 && w.emptied <= m.unreported+v.GracePeriod)
	}
	ending := signs.Status()
	if w.visibility != inside && waiting { // a drain starts only after the producer has finished
		return nil
	}
	if ending != ledger.Draining && left && !tangled {
		return fmt.Errorf("nothing is left, says the drain, and there is %+v", w.copies)
	}
	soon := w.visibility != inside && w.now < w.busy+2*v.GracePeriod
	if ending == ledger.Draining && len(w.copies) == w.count(inParking, inTransit) && !waiting && !unreported && !tangled && !soon {
		return fmt.Errorf("the drain goes on, and nothing is left: %+v", v)
	}
	return nil
}

// totals are the counts on which the world and the ledger must agree.
type totals struct {
	offered, shed, confirmed, returned, nacked, unknown, unanswered int64
	applied, refused, ignored                                       int64
	parked, queued, expired, lost, neverSent                        int64
}

// audit stops the workers, builds the ledger's account from what is readable, and compares it with
// the truth.
func (w *world) audit() error {
	if w.visibility != inside {
		w.pass(time.Minute)
		if err := w.checkView(); err != nil {
			return err
		}
		w.seenFromOutside()
	}
	for worker := range w.workers {
		w.kill(byte(worker), 1)
	}
	truth := account.NewTruth(int64(len(w.messages)))
	if w.visibility == byCount {
		truth.Unchecked()
	}
	readable := w.readQueues(truth)
	truth.Unreadable(int64(len(w.copies) - readable))
	for i := range w.messages {
		m := &w.messages[i]
		if m.applied || m.refused || m.ignored {
			truth.Claimed(int64(i))
			truth.Effects(int64(i), number(m.applied), number(m.refused))
			truth.Ignored(int64(i), number(m.ignored))
		}
		if got := account.ExternalStatusOf(m.intent.had, m.intent.written && !m.intent.marked); m.applied && got == account.EffectMissing {
			return fmt.Errorf("the effect of message %d is missing, and its row is %+v", i, m.intent)
		}
	}
	w.ledger.Expired(w.now, truth.Expirable)
	a := w.ledger.Account(truth)
	got := totals{
		a.Offered, a.Shed, a.Confirmed, a.Returned, a.Nacked, a.Unknown, a.NoOutcome,
		a.Applied, a.Refused, a.Ignored, a.Parked, a.Queued, a.Expired, a.Lost + a.Settled, a.NeverSent,
	}
	want, copies, tangled := w.truth()
	if a.NotAudited > 0 && (copies > 0 || w.crashes) { // the account must report these as inconclusive
		if short := want.lost + want.queued - got.lost - got.queued; short != a.NotAudited || got.lost > want.lost || a.Validate() == nil {
			return fmt.Errorf("%+v with %d not audited, want %+v", got, a.NotAudited, want)
		}
		got.lost, got.queued = want.lost, want.queued
	}
	if tangled && got.expired+got.lost+got.queued == want.expired+want.lost+want.queued { // one copy expired; another is lost or unreadable
		got.expired, got.lost, got.queued = want.expired, want.lost, want.queued
	}
	if copies > 0 && got.lost+got.queued == want.lost+want.queued { // a count cannot distinguish a duplicate from a missing message
		got.lost, got.queued = want.lost, want.queued
	}
	if got != want {
		return fmt.Errorf("the account is\n  %+v, want\n  %+v", got, want)
	}
	return errors.Join(a.Balance(), w.checkCounts())
}

// readQueues records every readable copy in truth, and returns their number.
func (w *world) readQueues(truth *account.Truth) (n int) {
	for i := range w.copies {
		c := &w.copies[i]
		switch c.where {
		case work:
			truth.Stored(int64(c.seq), account.InWork)
		case tier:
			truth.Stored(int64(c.seq), account.InTier)
		case inParking:
			truth.Stored(int64(c.seq), account.InParking)
		default:
			continue
		}
		n++
	}
	return n
}

// truth returns the correct account. hidden counts unreadable copies of messages that are also
// found elsewhere. tangled is set if a message that expired in the parking queue had another copy.
func (w *world) truth() (a totals, hidden int, tangled bool) {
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
		case places[inParking] > 0:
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
		tangled = tangled || (m.expired && (m.tangled || places[delayed]+places[inTransit] > 0))
	}
	return a, hidden, tangled
}

func (w *world) placesOf(seq int) (n [inParking + 1]int, unreadable int) {
	for i := range w.copies {
		if w.copies[i].seq == seq {
			n[w.copies[i].where]++
		}
	}
	return n, n[delayed] + n[inTransit]
}

// checkCounts checks the storm series and the run's counters.
func (w *world) checkCounts() error {
	s := w.storm.Series()
	if got := [...]int{sum(s.Arrivals), sum(s.Returns)}; got != [...]int{len(w.messages), w.returns} {
		return fmt.Errorf("the storm counts %v arrivals and returns, want %d and %d", got, len(w.messages), w.returns)
	}
	if c := w.ledger.Counts(); c.Released != w.released && w.visibility == inside {
		return fmt.Errorf("the ledger counts %d released deliveries, want %d", c.Released, w.released)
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

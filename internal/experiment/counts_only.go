package experiment

import (
	"iter"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/measure/ledger"
)

// messageLog is what a run knows of its messages: the ledger, or a tally in a run without observers.
type messageLog interface {
	event.LoadObserver
	event.WorkObserver
	Counts() ledger.Counts
	View(now time.Duration) ledger.View
	Span() int64
	Account(t *ledger.Truth) ledger.Account
	Exceptions(t *ledger.Truth, a ledger.Account) iter.Seq[ledger.Exception]
	Unresolved(seq int64) bool
	Redriven(seq int64, at time.Duration)
	Expired(now time.Duration, f func(seq int64))
	Emptied(at time.Duration)
	Lies(at time.Duration, where ledger.Lying)
	Keep(n int, now time.Duration)
}

// countsOnly stands in for every observer in a run that shows what observing costs: it knows no message, only how many were
// settled and acked, without which there would be no drain and no cost per message. These are two atomic additions a
// message; everything else that it hears it leaves alone. Each event adds to one number, and every sum is of such numbers, so
// that none falls between two looks. It is safe for concurrent use.
type countsOnly struct {
	event.NopLoad
	event.NopWork
	shed  atomic.Int64
	last  outcomes // of each message
	early outcomes // after which it was published again
	saved outcomes // of last, those of messages that had been confirmed before
	_     [64]byte // the workers' counter lies in a cache line of its own
	acked atomic.Int64
}

// outcomes counts publishes by what came of them.
type outcomes [broker.Unknown + 1]atomic.Int64

func (o *outcomes) sum() (n int64) {
	for i := range o {
		n += o[i].Load()
	}
	return n
}

// Shed implements event.LoadObserver.
func (t *countsOnly) Shed(int64, time.Duration) { t.shed.Add(1) }

// Settled implements event.LoadObserver.
func (t *countsOnly) Settled(e event.Settled) {
	if !e.Final {
		t.early[e.Outcome].Add(1)
		return
	}
	t.last[e.Outcome].Add(1)
	if e.Replay && e.Outcome != broker.Confirmed {
		t.saved[e.Outcome].Add(1)
	}
}

// Redriven does nothing: no message is known.
func (t *countsOnly) Redriven(int64, time.Duration) {}

// Emptied does nothing, for the same reason.
func (t *countsOnly) Emptied(time.Duration) {}

// Lies does nothing, for the same reason.
func (t *countsOnly) Lies(time.Duration, ledger.Lying) {}

// Keep does nothing, for the same reason.
func (t *countsOnly) Keep(int, time.Duration) {}

// Expired calls nobody, for the same reason.
func (t *countsOnly) Expired(time.Duration, func(int64)) {}

// Exceptions returns none, for the same reason.
func (t *countsOnly) Exceptions(*ledger.Truth, ledger.Account) iter.Seq[ledger.Exception] {
	return func(func(ledger.Exception) bool) {}
}

// Unresolved returns false, for the same reason.
func (t *countsOnly) Unresolved(int64) bool { return false }

// Acked implements event.WorkObserver.
func (t *countsOnly) Acked(n int, _ time.Duration) { t.acked.Add(int64(n)) }

// Counts returns what is known: settled messages stand for those offered and published.
func (t *countsOnly) Counts() ledger.Counts {
	both := func(o broker.Outcome) int64 { return t.last[o].Load() + t.early[o].Load() }
	first, again, shed, acked := t.last.sum(), t.early.sum(), t.shed.Load(), t.acked.Load()
	return ledger.Counts{
		Offered: first + shed, Shed: shed, Publishes: first + again, Republished: again,
		Confirmed: both(broker.Confirmed), Returned: both(broker.Returned), Nacked: both(broker.Nacked), Unknown: both(broker.Unknown),
		Acked: acked, Delivered: acked, Applied: acked, // without observers nobody knows better, and the run is never a pass
	}
}

// View returns the backlog by number, and no age.
func (t *countsOnly) View(now time.Duration) ledger.View {
	c := t.Counts()
	return ledger.View{At: now, Patience: ledger.MinPatience, Backlog: int(max(0, c.Confirmed-c.Acked))}
}

// Span returns 0: no sequence is known, so the audit has nothing to hold what it reads against.
func (t *countsOnly) Span() int64 { return 0 }

// Account returns the numbers with a verdict on none of them. A message that was still to be published again when the producer
// was stopped is in none of them.
func (t *countsOnly) Account(*ledger.Truth) ledger.Account {
	c := t.Counts()
	by := func(o broker.Outcome) int64 { return t.last[o].Load() - t.saved[o].Load() }
	return ledger.Account{
		Offered: c.Offered, Shed: c.Shed, Publishes: c.Publishes, Republished: c.Republished,
		Confirmed: by(broker.Confirmed) + t.saved.sum(), Returned: by(broker.Returned), Nacked: by(broker.Nacked), Unknown: by(broker.Unknown),
		NotAudited: c.Offered, Unaudited: []string{"every message: this run had no observers"},
	}
}

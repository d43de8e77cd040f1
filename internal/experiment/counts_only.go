package experiment

import (
	"iter"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/measure/ledger"
)

// messageLog tracks the messages of a run. It is the ledger, or countsOnly in a run without
// observers.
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

// countsOnly replaces all observers in a run that measures their overhead. It tracks no individual
// messages, only the numbers of settled and acked ones, which the drain and the cost per message
// need. That costs two atomic additions per message. Each event increments one counter and all
// totals are sums of counters, so no total ever decreases between two reads. It is safe for
// concurrent use.
type countsOnly struct {
	event.NopLoad
	event.NopWork
	shed  atomic.Int64
	last  outcomes // final outcome of each message
	early outcomes // outcomes that were followed by a republish
	saved outcomes // subset of final: failed replays of confirmed messages
	_     [64]byte // keeps the workers' counter on its own cache line
	acked atomic.Int64
}

// outcomes counts publishes by outcome.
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

// Redriven does nothing, because individual messages are not tracked.
func (t *countsOnly) Redriven(int64, time.Duration) {}

// Emptied does nothing.
func (t *countsOnly) Emptied(time.Duration) {}

// SetDepths does nothing.
func (t *countsOnly) Lies(time.Duration, ledger.Lying) {}

// Keep does nothing.
func (t *countsOnly) Keep(int, time.Duration) {}

// Expired does nothing.
func (t *countsOnly) Expired(time.Duration, func(int64)) {}

// Exceptions returns an empty sequence.
func (t *countsOnly) Exceptions(*ledger.Truth, ledger.Account) iter.Seq[ledger.Exception] {
	return func(func(ledger.Exception) bool) {}
}

// Unresolved returns false.
func (t *countsOnly) Unresolved(int64) bool { return false }

// Acked implements event.WorkObserver.
func (t *countsOnly) Acked(n int, _ time.Duration) { t.acked.Add(int64(n)) }

// Counts returns the totals. The offered and published counts are derived from settled publishes.
func (t *countsOnly) Counts() ledger.Counts {
	both := func(o broker.Outcome) int64 { return t.last[o].Load() + t.early[o].Load() }
	first, again, shed, acked := t.last.sum(), t.early.sum(), t.shed.Load(), t.acked.Load()
	return ledger.Counts{
		Offered: first + shed, Shed: shed, Publishes: first + again, Republished: again,
		Confirmed: both(broker.Confirmed), Returned: both(broker.Returned), Nacked: both(broker.Nacked), Unknown: both(broker.Unknown),
		Acked: acked, Delivered: acked, Applied: acked, // an approximation; such a run never passes
	}
}

// View returns the size of the backlog, without ages.
func (t *countsOnly) View(now time.Duration) ledger.View {
	c := t.Counts()
	return ledger.View{At: now, Patience: ledger.MinPatience, Backlog: int(max(0, c.Confirmed-c.Acked))}
}

// Span returns 0, because there are no sequence numbers for the audit to check.
func (t *countsOnly) Span() int64 { return 0 }

// Account returns the totals with every message marked as not audited. A message that was waiting
// to be republished when the producer stopped is not counted.
func (t *countsOnly) Account(*ledger.Truth) ledger.Account {
	c := t.Counts()
	by := func(o broker.Outcome) int64 { return t.last[o].Load() - t.saved[o].Load() }
	return ledger.Account{
		Offered: c.Offered, Shed: c.Shed, Publishes: c.Publishes, Republished: c.Republished,
		Confirmed: by(broker.Confirmed) + t.saved.sum(), Returned: by(broker.Returned), Nacked: by(broker.Nacked), Unknown: by(broker.Unknown),
		NotAudited: c.Offered, Unaudited: []string{"all messages, because the run had no observers"},
	}
}

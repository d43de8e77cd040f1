package run

import (
	"iter"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/observe/ledger"
	"spillway/internal/validate/account"
)

// countsOnly replaces all observers in a run that measures their overhead. It tracks no individual
// messages, only the numbers of settled and acked ones, which the drain and the cost per message
// need. That costs two atomic additions per message. Each event increments one counter and all
// totals are sums of counters, so no total ever decreases between two reads. It is safe for
// concurrent use.
type countsOnly struct {
	event.NopLoad
	event.NopWork
	shed          atomic.Int64
	final         outcomes // final outcome of each message
	republished   outcomes // outcomes that were followed by a republish
	failedReplays outcomes // subset of final: failed replays of confirmed messages
	_             [64]byte // keeps the workers' counter on its own cache line
	acked         atomic.Int64
}

// outcomes counts publishes by outcome.
type outcomes [broker.Unknown + 1]atomic.Int64

func (o *outcomes) sum() (n int64) {
	for i := range o {
		n += o[i].Load()
	}
	return n
}

// Shed counts a message that the load dropped without publishing it.
func (c *countsOnly) Shed(int64, time.Duration) { c.shed.Add(1) }

// Settled counts the outcome of a publish.
func (c *countsOnly) Settled(e event.Settled) {
	if !e.Final {
		c.republished[e.Outcome].Add(1)
		return
	}
	c.final[e.Outcome].Add(1)
	if e.Replay && e.Outcome != broker.Confirmed {
		c.failedReplays[e.Outcome].Add(1)
	}
}

// Redriven does nothing, because individual messages are not tracked.
func (c *countsOnly) Redriven(int64, time.Duration) {}

// Emptied does nothing, for the same reason.
func (c *countsOnly) Emptied(time.Duration) {}

// Polled does nothing.
func (c *countsOnly) Polled(time.Duration, int, int) {}

// LeftTier returns due.
func (c *countsOnly) LeftTier(due, _ time.Duration) time.Duration { return due }

// TakeEnded returns 0, because no ages are known.
func (c *countsOnly) TakeEnded() time.Duration { return 0 }

// LastFinishedAt returns 0, because no times are known.
func (c *countsOnly) LastFinishedAt() time.Duration { return 0 }

// SetDepths does nothing.
func (c *countsOnly) SetDepths(time.Duration, ledger.QueueDepths) {}

// Keep does nothing.
func (c *countsOnly) Keep(int, time.Duration) {}

// Expired does nothing.
func (c *countsOnly) Expired(time.Duration, func(int64)) {}

// Exceptions returns an empty sequence.
func (c *countsOnly) Exceptions(*account.Truth, account.Account) iter.Seq[account.Exception] {
	return func(func(account.Exception) bool) {}
}

// Unresolved returns false.
func (c *countsOnly) Unresolved(int64) bool { return false }

// Acked counts n acked deliveries.
func (c *countsOnly) Acked(n int, _ time.Duration) { c.acked.Add(int64(n)) }

// Counts returns the totals. The offered and published counts are derived from settled publishes.
func (c *countsOnly) Counts() ledger.Counts {
	total := func(o broker.Outcome) int64 { return c.final[o].Load() + c.republished[o].Load() }
	final := c.final.sum()
	republished := c.republished.sum()
	shed := c.shed.Load()
	acked := c.acked.Load()
	return ledger.Counts{
		Offered: final + shed, Shed: shed, Publishes: final + republished, Republished: republished,
		Confirmed: total(broker.Confirmed), Returned: total(broker.Returned), Nacked: total(broker.Nacked), Unknown: total(broker.Unknown),
		Acked: acked, Delivered: acked, Applied: acked, // an approximation; such a run never passes
	}
}

// View returns the size of the backlog, without ages.
func (c *countsOnly) View(now time.Duration) ledger.View {
	n := c.Counts()
	return ledger.View{At: now, GracePeriod: ledger.MinGracePeriod, Backlog: int(max(0, n.Confirmed-n.Acked))}
}

// Span returns 0, because there are no sequence numbers for the audit to check.
func (c *countsOnly) Span() int64 { return 0 }

// Account returns the totals with every message marked as not audited. A message that was waiting
// to be republished when the producer stopped is not counted.
func (c *countsOnly) Account(*account.Truth) account.Account {
	n := c.Counts()
	withoutReplays := func(o broker.Outcome) int64 { return c.final[o].Load() - c.failedReplays[o].Load() }
	return account.Account{
		Offered: n.Offered, Shed: n.Shed, Publishes: n.Publishes, Republished: n.Republished,
		Confirmed: withoutReplays(broker.Confirmed) + c.failedReplays.sum(), Returned: withoutReplays(broker.Returned), Nacked: withoutReplays(broker.Nacked), Unknown: withoutReplays(broker.Unknown),
		NotAudited: n.Offered, Unaudited: []string{"all messages, because the run had no observers"},
	}
}

// RetriesOfAll implements sut.MessageLog. Without a record of each message, it has only the finished ones.
func (c *countsOnly) RetriesOfAll() map[int]int64 { return c.Counts().RetriesPerMessage }

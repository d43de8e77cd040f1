// Package ledger keeps one state per message and, at the end, the account: what came of every one of them.
//
// It hears every event of a run (see package event) and answers two kinds of question. While the run goes on: how old is
// the oldest message in each place, how many are where. After it: the account, for which it is given the truth that was
// read from the servers (see Truth); what the workers believed is never part of a verdict.
//
// Messages are keyed by their dense sequence, since a bad message may have no id. Records live in pages of 4096; a page
// whose messages are all settled shrinks to one byte a message, or to a single byte when all ended alike, so memory is
// bounded by what is unsettled plus one byte for each message ever offered, and on a path where nothing breaks by what is
// unsettled alone. In a map, finding the oldest message ten times a second would mean reading all of them. The price of
// pages: one unsettled message keeps the 128 KiB of its page. Each page has its own lock. The ledger never blocks on I/O.
package ledger

import (
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
)

// pageSize is the number of messages in one page: 4096 records are 128 KiB, large enough that pages are few, small enough
// that one slow message keeps little alive.
const pageSize = 1 << pageBits

const pageBits = 12

// maxPages bounds the page table: 2^18 pages hold a billion messages, more than one run offers.
const maxPages = 1 << 18

// Ledger is the state of every message of one run. It implements event.LoadObserver and event.WorkObserver and is safe
// for concurrent use.
type Ledger struct {
	tiers    []string
	tier     map[string]uint16 // name -> index; read-only after New
	patience time.Duration
	countAge time.Duration // how old a count may be of which Emptied hears

	mu       sync.Mutex              // held to make a page; guards reopened
	pages    atomic.Pointer[[]*page] // a longer one takes its place when there is a new page: each event looks here, few make one
	reopened []*page                 // compact pages to which a message came back since the last look

	counts       counters
	parkedCounts parkedCounts

	looking sync.Mutex // guards open and looked; taken before mu
	open    []*page    // of the pages that were looked at, those that may have something to say
	looked  int        // pages that were looked at

	kept    int64        // sequence of the first message that Keep has not looked at
	emptied atomic.Int64 // offset in nanoseconds: what was ready before it is not in the queue any more

	lying atomic.Pointer[Lying] // nil where workers tell of every message
	lay   atomic.Int64          // offset in nanoseconds at which it was seen last that something lay anywhere

	polled func() Polled // nil without a user's service
}

// New returns an empty ledger. tiers are the nominal names of the retry tiers; retention is after what time the parking lot lets messages
// expire, 0 for never. delayed is for how long at most a message may be where no number shows it: the broker keeps what came back before it gives it out
// again, or counts late what workers hold.
func New(tiers []string, retention, delayed time.Duration) *Ledger {
	index := make(map[string]uint16, len(tiers))
	for i, name := range tiers {
		index[name] = uint16(i)
	}
	l := &Ledger{tiers: tiers, tier: index, patience: MinPatience + delayed, parkedCounts: parkedCounts{reasons: map[string]int64{}, retention: retention}}
	l.counts.retriedTo = make([]atomic.Int64, len(tiers)+1)
	l.pages.Store(new([]*page))
	return l
}

// Arrived implements event.LoadObserver.
func (l *Ledger) Arrived(e event.Arrival) {
	l.counts.offered.Add(1)
	l.update(e.Seq, func(r *record) { r.arrive(e.Scheduled) })
}

// Shed implements event.LoadObserver.
func (l *Ledger) Shed(seq int64, _ time.Duration) {
	l.counts.shed.Add(1)
	l.update(seq, func(r *record) { r.shed() })
}

// Sent implements event.LoadObserver. The message's record hears of the publish with its outcome.
func (l *Ledger) Sent(e event.Sent) {
	if e.Republish {
		l.counts.again.Add(1)
	} else {
		l.counts.first.Add(1)
	}
}

// Settled implements event.LoadObserver.
func (l *Ledger) Settled(e event.Settled) {
	l.counts.outcomes[e.Outcome].Add(1)
	if e.Replay && e.Outcome == broker.Confirmed {
		l.counts.repeated.Add(1)
	}
	l.update(e.Seq, func(r *record) { r.settle(&e) })
}

// Delivered implements event.WorkObserver.
func (l *Ledger) Delivered(e event.Delivered) {
	if e.Redelivered {
		l.counts.redelivered.Add(1)
	} else {
		l.counts.fresh.Add(1)
	}
	if e.Attempt > 1 {
		l.counts.returned.Add(1)
	}
	first := false
	l.update(e.Seq, func(r *record) { first = r.deliver(e.Attempt) })
	if first {
		l.counts.distinct.Add(1)
	}
}

// Handled implements event.WorkObserver.
func (l *Ledger) Handled(e event.Handled) {
	l.counts.handled[e.Result].Add(1)
	if e.Conflict {
		l.counts.conflicts.Add(1)
	}
	switch e.Result {
	case event.Applied, event.Refused, event.Duplicate, event.Ignored:
		l.finish(e.Seq, e.Attempt, reportedDone)
	default: // the message goes on; Retried or Parked will say where
	}
}

// Retried implements event.WorkObserver.
func (l *Ledger) Retried(e event.Retried) {
	tier, known := l.tier[e.Tier]
	counted := len(l.tiers)
	if known {
		counted = int(tier)
	}
	l.counts.retriedTo[counted].Add(1)
	l.update(e.Seq, func(r *record) { r.retry(tier, e.Attempt, e.At, e.At+e.Delay) })
}

// Parked implements event.WorkObserver.
func (l *Ledger) Parked(e event.Parked) {
	l.parkedCounts.add(e)
	l.finish(e.Seq, e.Attempt, reportedParked)
}

// Redriven notes that a message is on its way from the parking lot back to the work queue. It is to be told before the copy is written,
// since a worker may have that at once.
func (l *Ledger) Redriven(seq int64, at time.Duration) {
	l.parkedCounts.leave(seq)
	l.update(seq, func(r *record) { r.redrive(at) })
}

// Risked implements event.WorkObserver.
func (l *Ledger) Risked(seq int64, _ time.Duration) { l.update(seq, (*record).risk) }

// Released implements event.WorkObserver.
func (l *Ledger) Released(e event.Released) {
	l.counts.released.Add(1)
	l.update(e.Seq, func(r *record) { r.release(e.At) })
}

// WithLateCounts returns l, which now takes the counts behind Emptied to be up to age old. Call it before the first event.
func (l *Ledger) WithLateCounts(age time.Duration) *Ledger {
	l.countAge = age
	return l
}

// Emptied notes that no message was ready in the work queues. What must have lain there for the ledger's patience by then is gone, though nobody has told:
// a worker died with it, or the broker has lost it. Should it be delivered after all, it counts again.
func (l *Ledger) Emptied(at time.Duration) {
	if l.lying.Load() == nil {
		l.emptied.Store(int64(at - l.countAge - l.patience))
	}
}

// Acked implements event.WorkObserver.
func (l *Ledger) Acked(n int, _ time.Duration) { l.counts.acked.Add(int64(n)) }

// Republished implements event.WorkObserver.
func (l *Ledger) Republished(outcome broker.Outcome, _ time.Duration) {
	l.counts.copies[outcome].Add(1)
}

// finish settles the work side of a message and counts its retries, once.
func (l *Ledger) finish(seq int64, attempt int, f reportedResult) {
	retries, first := 0, false
	l.update(seq, func(r *record) { retries, first = r.finish(attempt, f) })
	if first {
		l.counts.retries[min(retries, maxRetriesCounted)].Add(1)
	}
}

// update changes the record of one message under its page's lock. Messages without a sequence of this run are left alone.
func (l *Ledger) update(seq int64, change func(*record)) {
	if seq < 0 || seq >= maxPages*pageSize {
		return
	}
	if p := l.page(int(seq >> pageBits)); p.update(int(seq&(pageSize-1)), change) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.reopened = append(l.reopened, p)
	}
}

// page returns the i-th page, made on first use.
func (l *Ledger) page(i int) *page {
	if pages := l.table(); i < len(pages) {
		return pages[i]
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	pages := l.table()
	for len(pages) <= i { // behind what others see of it
		pages = append(pages, newPage())
	}
	l.pages.Store(&pages)
	return pages[i]
}

// Expired calls f for every message that has been in the parking lot for longer than that keeps them.
func (l *Ledger) Expired(now time.Duration, f func(seq int64)) { l.parkedCounts.expired(now, f) }

// Span returns a number above every sequence seen so far.
func (l *Ledger) Span() int64 { return int64(len(l.table())) * pageSize }

// table returns the pages that exist now.
func (l *Ledger) table() []*page { return *l.pages.Load() }

// Package ledger tracks the state of every message.
//
// The ledger observes every event (see package event). During the run, it reports how many messages
// are in each place and the age of the oldest. After the run, it is evidence for package account,
// which decides what became of each.
//
// Messages are keyed by their dense sequence number, because a malformed message may have no id.
// Records are stored in pages of 4096, each with its own lock. A fully settled page is compacted to
// one byte per message, or to a single byte if all ended alike. Memory is therefore bounded by the
// unsettled messages plus one byte per message offered, and in a run without failures by the
// unsettled messages alone. With a map instead of pages, finding the oldest message ten times a
// second would need a full scan. The cost of pages is that one unsettled message pins 128 KiB. The
// ledger never blocks on I/O.
package ledger

import (
	"iter"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// pageSize is the number of messages per page. 4096 records take 128 KiB: large enough to keep
// pages few, and small enough that one slow message pins little memory.
const pageSize = 1 << pageBits

const pageBits = 12

// maxPages bounds the page table: 2^18 pages hold a billion messages, more than one run offers.
const maxPages = 1 << 18

// Ledger is the state of every message of one run. It implements event.LoadObserver and
// event.WorkObserver and is safe for concurrent use.
type Ledger struct {
	tiers       []string
	tierIndex   map[string]uint16 // tier name -> index in tiers; read-only after New
	gracePeriod time.Duration     // see View.GracePeriod
	countAge    time.Duration     // maximum staleness of the counts passed to Emptied

	mu       sync.Mutex              // held to add a page; guards reopened
	pages    atomic.Pointer[[]*page] // replaced on growth, so that events can read it without a lock
	reopened []*page                 // compacted pages with a message reopened since the last scan

	counts  counters
	parking parkingQueue
	classes classes

	tierPolls tierPolls

	scanMu  sync.Mutex // guards active and scanned; acquired before mu
	active  []*page    // scanned pages that may hold unsettled messages
	scanned int        // number of pages scanned at least once

	keepNext   int64        // first sequence number that Keep has not visited
	warmup     atomic.Int64 // messages of the warm-up, which have the lowest sequence numbers
	ended      atomic.Int64 // in ns; see TakeEnded
	finishedAt atomic.Int64 // offset in ns; see LastFinishedAt
	goneBefore atomic.Int64 // offset in ns; a message that was ready before this time is considered gone; see Emptied

	depths     atomic.Pointer[QueueDepths] // nil if workers report every message
	lastQueued atomic.Int64                // offset in ns at which the broker last counted a waiting message

	pollState func() PollState // nil without a user's service
}

// New returns an empty ledger. tiers are the nominal names of the retry tiers, such as "5s".
// retention is the message TTL of the parking queue, or 0 for none. maxUncounted is the longest
// time a message can be missing from all of the broker's counts, because the broker delays a
// redelivery or counts unacked messages late; it extends MinGracePeriod.
func New(tiers []string, retention, maxUncounted time.Duration) *Ledger {
	index := make(map[string]uint16, len(tiers))
	for i, name := range tiers {
		index[name] = uint16(i)
	}
	l := &Ledger{tiers: tiers, tierIndex: index, gracePeriod: MinGracePeriod + maxUncounted, parking: parkingQueue{reasons: map[string]int64{}, retention: retention}}
	l.counts.retriedTo = make([]atomic.Int64, len(tiers)+1)
	l.pages.Store(new([]*page))
	return l
}

// Arrived records that a message became due.
func (l *Ledger) Arrived(e event.Arrival) {
	l.counts.offered.Add(1)
	if e.Warmup {
		l.warmup.Add(1)
	}
	l.update(e.Seq, func(r *record) {
		isAlreadyFinished := !r.has(hasDueTime) && r.reportedResult != reportedNone
		r.arrive(e.Scheduled)
		if isAlreadyFinished {
			l.recordEnded(e.Seq, r.entered-r.scheduled)
		}
	})
}

// Shed records that the producer dropped a message without sending it.
func (l *Ledger) Shed(seq int64, _ time.Duration) {
	l.counts.shed.Add(1)
	l.update(seq, func(r *record) { r.shed() })
}

// Sent counts a publish by the producer. The message's record changes only with the outcome; see
// Settled.
func (l *Ledger) Sent(e event.Sent) {
	if e.Republish {
		l.counts.republished.Add(1)
	} else {
		l.counts.firstPublishes.Add(1)
	}
}

// Settled records the outcome of a publish by the producer.
func (l *Ledger) Settled(e event.Settled) {
	l.counts.outcomes[e.Outcome].Add(1)
	if e.Replay && e.Outcome == broker.Confirmed {
		l.counts.repeatedConfirms.Add(1)
	}
	l.update(e.Seq, func(r *record) { r.settle(&e) })
}

// Delivered records that a worker holds a message.
func (l *Ledger) Delivered(e event.Delivered) {
	if e.Redelivered {
		l.counts.redelivered.Add(1)
	} else {
		l.counts.firstDeliveries.Add(1)
	}
	if e.Attempt > 1 {
		l.counts.retryDeliveries.Add(1)
	}
	first := e.Seq == event.Unnamed && e.Attempt == 1
	l.update(e.Seq, func(r *record) { first = r.deliver(e.Attempt) })
	if first {
		l.counts.distinct.Add(1)
	}
}

// Handled counts the result of an attempt, and finishes the message unless the attempt failed.
func (l *Ledger) Handled(e event.Handled) {
	l.counts.handled[e.Result].Add(1)
	if e.Conflict {
		l.counts.conflicts.Add(1)
	}
	switch e.Result {
	case event.Applied, event.Refused, event.Duplicate, event.Ignored:
		l.finish(e.Seq, e.Attempt, reportedDone, e.Finished)
	default: // not finished: Retried or Parked follows
	}
}

// Retried records that a message waits in a retry tier.
func (l *Ledger) Retried(e event.Retried) {
	tier, known := l.tierIndex[e.Tier]
	counted := len(l.tiers)
	if known {
		counted = int(tier)
	}
	l.counts.retriedTo[counted].Add(1)
	l.update(e.Seq, func(r *record) { r.retry(tier, e.Attempt, e.At, e.At+e.Delay) })
}

// Parked records that a message ended in the parking queue.
func (l *Ledger) Parked(e event.Parked) {
	l.parking.add(e)
	l.finish(e.Seq, e.Attempt, reportedParked, e.At)
}

// Redriven records that a message is moving from the parking queue back to the work queue. Call it
// before publishing the copy, which a worker may receive immediately.
func (l *Ledger) Redriven(seq int64, at time.Duration) {
	l.parking.redrive(seq)
	l.update(seq, func(r *record) { r.redrive(at) })
}

// Risked records that a delivery was acked before its work was done, as with auto-ack, so the
// broker will not redeliver it.
func (l *Ledger) Risked(seq int64, _ time.Duration) { l.update(seq, (*record).ackEarly) }

// Released records that a worker gave up a delivery without finishing it.
func (l *Ledger) Released(e event.Released) {
	l.counts.released.Add(1)
	l.update(e.Seq, func(r *record) { r.release(e.At) })
}

// WithLateCounts declares that the counts passed to Emptied may be up to age old, and returns l.
// Call it before the first event.
func (l *Ledger) WithLateCounts(age time.Duration) *Ledger {
	l.countAge = age
	return l
}

// Emptied records that the work queues had no ready message at the given time. A message that
// should have been ready for longer than the grace period is then considered gone: a worker died
// with it, or the broker lost it. If it is delivered later, it counts again.
func (l *Ledger) Emptied(at time.Duration) {
	if l.depths.Load() == nil {
		l.goneBefore.Store(int64(at - l.countAge - l.gracePeriod))
	}
}

// Acked counts deliveries that the workers acked.
func (l *Ledger) Acked(n int, _ time.Duration) { l.counts.acked.Add(int64(n)) }

// Republished counts the outcome of a worker's publish of a retry or parking copy.
func (l *Ledger) Republished(outcome broker.Outcome, _ time.Duration) {
	l.counts.copies[outcome].Add(1)
}

// finish records the final result of a message and counts its retries, once.
func (l *Ledger) finish(seq int64, attempt int, reported reportedResult, at time.Duration) {
	raise(&l.finishedAt, at)

	retries := 0
	first := false
	l.update(seq, func(r *record) {
		if r.has(hasDueTime) && r.place != finished { // without a due time, Arrived records the age
			l.recordEnded(seq, at-r.scheduled)
		}
		if r.reportedResult == reportedNone {
			l.classes.finishedAt(seq, at)
		}
		retries, first = r.finish(attempt, reported, at)
	})
	if first {
		l.counts.retries[min(retries, maxRetriesCounted)].Add(1)
	}
}

// LastFinishedAt returns when a message was last handled or parked, or 0 if none was.
func (l *Ledger) LastFinishedAt() time.Duration { return time.Duration(l.finishedAt.Load()) }

// update changes a message's record under its page's lock. It ignores sequence numbers outside the
// run's range.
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

// page returns the i-th page, creating it on first use.
func (l *Ledger) page(i int) *page {
	if pages := l.table(); i < len(pages) {
		return pages[i]
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	pages := l.table()
	for len(pages) <= i { // safe without a copy: readers never look beyond the length that they loaded
		pages = append(pages, newPage(int64(len(pages))*pageSize, l.classes.classOf))
	}
	l.pages.Store(&pages)
	return pages[i]
}

// Expired calls f for every message that was parked longer ago than the parking queue's retention.
func (l *Ledger) Expired(now time.Duration, f func(seq int64)) { l.parking.expired(now, f) }

// Span returns an exclusive upper bound of the sequence numbers seen so far.
func (l *Ledger) Span() int64 { return int64(len(l.table())) * pageSize }

// table returns the current pages.
func (l *Ledger) table() []*page { return *l.pages.Load() }

// Unresolved reports whether a message was offered, and no event has reported it as handled or parked.
func (l *Ledger) Unresolved(seq int64) bool {
	s := l.stateOf(seq)
	return s&stateOffered != 0 && s.reportedResult() != reportedDone && s.reportedResult() != reportedParked
}

// stateOf returns the state of any sequence number, or 0 if it had no event.
func (l *Ledger) stateOf(seq int64) state {
	pages := l.table()
	if seq < 0 || seq>>pageBits >= int64(len(pages)) {
		return 0
	}
	return pages[seq>>pageBits].state(int(seq & (pageSize - 1)))
}

// log returns the evidence for the account. It reads the pages, and copies none.
func (l *Ledger) log() account.Log {
	c := l.Counts()
	entry := func(seq int64) account.Entry { return l.stateOf(seq).entry() }
	return account.Log{Offered: c.Offered, Publishes: c.Publishes, Republished: c.Republished, Entry: entry}
}

// Account implements account.Messages. Call it after the last event.
func (l *Ledger) Account(t *account.Truth) account.Account {
	a := l.log().Account(t)
	if c := &l.classes; c.classOf != nil {
		a.Classes = l.log().ByClass(t, len(c.ends), c.classOf)
	}
	return a
}

// Exceptions implements account.Messages.
func (l *Ledger) Exceptions(t *account.Truth, a account.Account) iter.Seq[account.Exception] {
	return l.log().Exceptions(t, a)
}

// Unhandled returns the messages that were not handled, in order and with their ages at a time in seconds.
func (l *Ledger) Unhandled(t *account.Truth, a *account.Account, at float64) iter.Seq2[int64, validate.UnhandledMessage] {
	return func(yield func(int64, validate.UnhandledMessage) bool) {
		log := l.log()
		for seq := range l.Span() {
			m := validate.UnhandledMessage{Fate: log.Fate(seq, t, a), IsWarmup: seq < l.warmup.Load()}
			if m.Fate == account.FateQueued {
				m.Age = max(0, at-l.table()[seq>>pageBits].due(int(seq&(pageSize-1))).Seconds())
			}
			if m.Fate != 0 && !yield(seq, m) {
				return
			}
		}
	}
}

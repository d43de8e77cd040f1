package outbox

import (
	"sync"
	"sync/atomic"

	"spillway/internal/broker"
)

// RelayTracker knows the rows of one table that were published and are not marked sent yet, and counts what its relays did. All
// relays of one table in a process share one, and it outlives each of them: that is how a row which a dead relay had
// published is known to be a duplicate when the next one publishes it. Its size is bounded by what the relays have in
// flight and what was answered, but not with a confirm. It is safe for concurrent use.
type RelayTracker struct {
	mu   sync.Mutex
	rows map[id]entry // guarded by mu

	claims, published, republished, duplicates, overlaps atomic.Int64
	outcomes                                             [broker.Unknown + 1]atomic.Int64
	claimed, marked, lostClaims                          atomic.Int64
	busyLanes                                            atomic.Int64 // that claim, publish or mark rows now
}

// entry is one row that was published.
type entry struct {
	open      int  // publishes without an answer; more than one only after a lost claim
	confirmed bool // at least once
	marked    bool // sent, so that it is forgotten with its last answer
	last      broker.Outcome
}

// NewRelayTracker returns an empty one.
func NewRelayTracker() *RelayTracker { return &RelayTracker{rows: make(map[id]entry)} }

// Counts is what the relays of one table did so far.
type Counts struct {
	Claims      int64 // batches with at least one row
	Claimed     int64 // rows in them
	Published   int64 // writes to the broker
	Republished int64 // of these, writes of a row that had been published before
	Duplicates  int64 // of these, writes of a row that the broker had confirmed before: it holds the message twice
	Overlaps    int64 // of these, writes of a row that another relay had in flight: possible only after a lost claim
	Confirmed   int64
	Returned    int64
	Nacked      int64
	Unknown     int64
	Marked      int64 // rows marked sent
	LostClaims  int64 // claims whose transaction was lost before the marks were written
}

// Counts returns the sums. They are read one after the other, so they may differ by what is under way.
func (b *RelayTracker) Counts() Counts {
	return Counts{
		Claims: b.claims.Load(), Claimed: b.claimed.Load(), Published: b.published.Load(), Republished: b.republished.Load(),
		Duplicates: b.duplicates.Load(), Overlaps: b.overlaps.Load(), Confirmed: b.outcomes[broker.Confirmed].Load(),
		Returned: b.outcomes[broker.Returned].Load(), Nacked: b.outcomes[broker.Nacked].Load(),
		Unknown: b.outcomes[broker.Unknown].Load(), Marked: b.marked.Load(), LostClaims: b.lostClaims.Load(),
	}
}

// publish notes a write about to be made. again means that the row was published before.
func (b *RelayTracker) publish(row id) (again bool) {
	b.mu.Lock()
	e, again := b.rows[row]
	overlap := e.open > 0
	e.open++
	b.rows[row] = e
	b.mu.Unlock()
	b.published.Add(1)
	count(&b.republished, again)
	count(&b.duplicates, e.confirmed)
	count(&b.overlaps, overlap)
	return again
}

func count(n *atomic.Int64, yes bool) {
	if yes {
		n.Add(1)
	}
}

// settle notes the outcome of a write. before means that the row was confirmed earlier, be it by a write that began later.
func (b *RelayTracker) settle(row id, o broker.Outcome) (before bool) {
	b.outcomes[o].Add(1)
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.rows[row]
	before = e.confirmed
	e.open, e.confirmed, e.last = e.open-1, before || o == broker.Confirmed, o
	b.keep(row, e)
	return before
}

// mark notes rows that are marked sent: nothing publishes them again.
func (b *RelayTracker) mark(rows []id) {
	b.marked.Add(int64(len(rows)))
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, r := range rows {
		e := b.rows[r]
		e.marked = true
		b.keep(r, e)
	}
}

// keep writes the entry of a row, or forgets the row when nothing more will be heard of it. The caller holds mu.
func (b *RelayTracker) keep(row id, e entry) {
	if e.marked && e.open <= 0 {
		delete(b.rows, row)
		return
	}
	b.rows[row] = e
}

// Unroutable returns how many rows are unsent because their last publish was returned. They are tried again, but nobody
// can say when that will help, so a drain does not wait for them.
func (b *RelayTracker) Unroutable() (n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range b.rows {
		if e.last == broker.Returned && !e.confirmed {
			n++
		}
	}
	return n
}

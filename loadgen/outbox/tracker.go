package outbox

import (
	"sync"
	"sync/atomic"

	"spillway/internal/broker"
)

// RelayTracker tracks the rows of one table that were published but are not yet marked as sent, and
// holds the relays' counters. All relays of a table in one process share a tracker, which outlives
// them. That is how a row that a crashed relay published is recognised as a duplicate when its
// successor publishes it. Its size is bounded by the rows in flight plus those with an outcome
// other than a confirm. It is safe for concurrent use.
type RelayTracker struct {
	mu   sync.Mutex
	rows map[id]entry // guarded by mu

	claims, published, republished, duplicates, overlaps atomic.Int64
	outcomes                                             [broker.Unknown + 1]atomic.Int64
	claimed, marked, lostClaims                          atomic.Int64
	busyLanes                                            atomic.Int64 // lanes (a relay's concurrent claim loops) that are claiming, publishing or marking rows
}

// entry is one row that was published.
type entry struct {
	inFlight  int  // in-flight publishes; more than one only after a lost claim
	confirmed bool // the broker has confirmed the row at least once
	marked    bool // marked as sent; the entry is deleted once nothing is in flight
	last      broker.Outcome
}

// NewRelayTracker returns an empty tracker.
func NewRelayTracker() *RelayTracker { return &RelayTracker{rows: make(map[id]entry)} }

// Counts holds the counters of one table's relays.
type Counts struct {
	Claims     int64 // batches with at least one row
	Published  int64 // all publishes, including repeated ones
	Duplicates int64 // publishes of a row that was already confirmed, so the broker has it twice
	LostClaims int64 // claims whose transaction was lost before the marks were written

	claimed     int64 // rows in the claims
	republished int64 // publishes of a row that had been published before
	overlaps    int64 // publishes of a row that another relay had in flight; only after a lost claim
	confirmed   int64
	returned    int64
	nacked      int64
	unknown     int64
	marked      int64 // rows marked sent
}

// Counts returns the counters. They are not read atomically, so they may disagree by the work in
// flight.
func (t *RelayTracker) Counts() Counts {
	return Counts{
		Claims: t.claims.Load(), claimed: t.claimed.Load(), Published: t.published.Load(), republished: t.republished.Load(),
		Duplicates: t.duplicates.Load(), overlaps: t.overlaps.Load(), confirmed: t.outcomes[broker.Confirmed].Load(),
		returned: t.outcomes[broker.Returned].Load(), nacked: t.outcomes[broker.Nacked].Load(),
		unknown: t.outcomes[broker.Unknown].Load(), marked: t.marked.Load(), LostClaims: t.lostClaims.Load(),
	}
}

// publish records a publish that is about to happen, and reports whether the row was published
// before.
func (t *RelayTracker) publish(row id) (isRepublish bool) {
	t.mu.Lock()
	e, isRepublish := t.rows[row]
	overlap := e.inFlight > 0
	e.inFlight++
	t.rows[row] = e
	t.mu.Unlock()
	t.published.Add(1)
	countIf(&t.republished, isRepublish)
	countIf(&t.duplicates, e.confirmed)
	countIf(&t.overlaps, overlap)
	return isRepublish
}

func countIf(n *atomic.Int64, yes bool) {
	if yes {
		n.Add(1)
	}
}

// settle records the outcome of a publish, and reports whether the row was already confirmed,
// possibly by a publish that started later.
func (t *RelayTracker) settle(row id, o broker.Outcome) (alreadyConfirmed bool) {
	t.outcomes[o].Add(1)
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.rows[row]
	alreadyConfirmed = e.confirmed
	e.inFlight--
	e.confirmed = alreadyConfirmed || o == broker.Confirmed
	e.last = o
	t.store(row, e)
	return alreadyConfirmed
}

// mark records that rows are marked as sent, so they will not be published again.
func (t *RelayTracker) mark(rows []id) {
	t.marked.Add(int64(len(rows)))
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range rows {
		e := t.rows[r]
		e.marked = true
		t.store(r, e)
	}
}

// store updates a row's entry, or deletes it if no further outcome is expected. The caller holds
// mu.
func (t *RelayTracker) store(row id, e entry) {
	if e.marked && e.inFlight <= 0 {
		delete(t.rows, row)
		return
	}
	t.rows[row] = e
}

// unroutableCount returns the number of rows that are unsent because their last publish was returned.
// They are retried, but may never succeed, so Drain does not wait for them.
func (t *RelayTracker) unroutableCount() (n int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range t.rows {
		if e.last == broker.Returned && !e.confirmed {
			n++
		}
	}
	return n
}

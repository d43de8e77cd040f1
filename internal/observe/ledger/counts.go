package ledger

import (
	"sync/atomic"

	"spillway/internal/broker"
	"spillway/internal/event"
)

// counters are the totals that need no per-message record. They are atomic, because events come
// from many goroutines. The counters for arrivals, confirms and workers are padded into separate
// cache lines to avoid false sharing. Each event increments one counter; readers compute derived
// totals.
type counters struct {
	_                                          [cacheLine]byte // separates these from the fields that every event reads
	offered, shed, firstPublishes, republished atomic.Int64
	_                                          [cacheLine]byte
	outcomes                                   [broker.Unknown + 1]atomic.Int64
	repeatedConfirms                           atomic.Int64 // subset of the confirmed outcomes: the message was already confirmed once
	_                                          [cacheLine]byte
	firstDeliveries, redelivered, distinct     atomic.Int64
	retryDeliveries, released, acked           atomic.Int64
	handled                                    [len(event.Results) + 1]atomic.Int64
	conflicts                                  atomic.Int64 // subset of handled
	copies                                     [broker.Unknown + 1]atomic.Int64
	retries                                    [maxRetriesCounted + 1]atomic.Int64
	retriedTo                                  []atomic.Int64 // by tier; the last entry is for unknown tiers
}

const cacheLine = 64 // bytes, on common CPUs

// maxRetriesCounted bounds the histogram of retries per message; the last bin holds the overflow.
const maxRetriesCounted = 64

// Counts is a snapshot of the totals, for progress lines, series and metrics.
type Counts struct {
	Offered, Shed                        int64
	Publishes, Republished               int64 // writes by the producer; Republished excludes each message's first
	Confirmed, Returned, Nacked, Unknown int64 // outcomes, per publish
	Repeated                             int64 // subset of Confirmed: the message was already confirmed once
	Delivered, Redelivered, Distinct     int64 // Distinct: messages delivered at least once
	RetryDeliveries                      int64 // deliveries after a message's first attempt
	Applied, Refused, Duplicates         int64
	Retried, Parked, Acked, Released     int64
	Conflicts                            int64                         // attempts rolled back because of a concurrent update
	Handled                              [len(event.Results) + 1]int64 // by event.Result
	Copies                               [broker.Unknown + 1]int64     // publishes by workers, by broker.Outcome
	RetriedTo                            []int64                       // by tier; the last entry is for unknown tiers
	ParkedFor                            map[string]int64              // by reason
	RetriesPerMessage                    map[int]int64                 // number of retries -> finished messages that had that many
}

// Counts returns the current totals. They never decrease. They are not read atomically as a group,
// so they may disagree by the events in progress.
func (l *Ledger) Counts() Counts {
	c := &l.counts
	out := Counts{
		Offered: c.offered.Load(), Shed: c.shed.Load(), Republished: c.republished.Load(),
		Confirmed: c.outcomes[broker.Confirmed].Load(), Returned: c.outcomes[broker.Returned].Load(),
		Nacked: c.outcomes[broker.Nacked].Load(), Unknown: c.outcomes[broker.Unknown].Load(),
		Repeated: c.repeatedConfirms.Load(), Conflicts: c.conflicts.Load(),
		Redelivered: c.redelivered.Load(), Distinct: c.distinct.Load(), RetryDeliveries: c.retryDeliveries.Load(),
		Acked: c.acked.Load(), Released: c.released.Load(), RetriedTo: make([]int64, len(c.retriedTo)),
		ParkedFor: l.parking.countsByReason(), RetriesPerMessage: c.histogram(),
	}
	out.Publishes = c.firstPublishes.Load() + out.Republished
	out.Delivered = c.firstDeliveries.Load() + out.Redelivered
	for i := range c.handled {
		out.Handled[i] = c.handled[i].Load()
	}
	out.Applied = out.Handled[event.Applied]
	out.Refused = out.Handled[event.Refused]
	out.Duplicates = out.Handled[event.Duplicate]
	for i := range c.copies {
		out.Copies[i] = c.copies[i].Load()
	}
	for i := range c.retriedTo {
		out.RetriedTo[i] = c.retriedTo[i].Load()
		out.Retried += out.RetriedTo[i]
	}
	for _, n := range out.ParkedFor {
		out.Parked += n
	}
	return out
}

// RetriesOfAll is Counts.RetriesPerMessage with the unfinished messages, each at its retries so far. It reads every open page.
func (l *Ledger) RetriesOfAll() map[int]int64 {
	messages := l.counts.histogram()
	for _, p := range l.table() {
		p.addUnfinishedRetries(messages)
	}
	return messages
}

func (c *counters) histogram() map[int]int64 {
	out := map[int]int64{}
	for i := range c.retries {
		if n := c.retries[i].Load(); n > 0 {
			out[i] = n
		}
	}
	return out
}

// Completed returns the number of messages that reached a final state.
func (c *Counts) Completed() int64 {
	return c.Applied + c.Refused + c.Handled[event.Ignored] + c.Parked
}

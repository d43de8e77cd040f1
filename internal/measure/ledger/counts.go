package ledger

import (
	"sync/atomic"

	"spillway/internal/broker"
	"spillway/internal/event"
)

// counters are the sums that need no record. All are atomics, since events come from many goroutines. What arrivals, confirms and
// workers count lies apart: in one cache line, each would wait for the others' processor. An event adds to one of them; what is made
// of several is summed up by who asks.
type counters struct {
	_                            [cacheLine]byte // before it lies what every event reads
	offered, shed, first, again  atomic.Int64
	_                            [cacheLine]byte
	outcomes                     [broker.Unknown + 1]atomic.Int64
	repeated                     atomic.Int64 // of the confirmed
	_                            [cacheLine]byte
	fresh, redelivered, distinct atomic.Int64
	returned, released, acked    atomic.Int64
	handled                      [len(event.Results) + 1]atomic.Int64
	conflicts                    atomic.Int64 // of the handled
	copies                       [broker.Unknown + 1]atomic.Int64
	retries                      [maxRetriesCounted + 1]atomic.Int64
	retriedTo                    []atomic.Int64 // by tier; the last is for tiers that are not this run's
}

const cacheLine = 64 // bytes, of usual processors

// maxRetriesCounted bounds the histogram of retries per message; the last bin holds all above.
const maxRetriesCounted = 64

// Counts is a snapshot of the sums, for progress lines, series and metrics.
type Counts struct {
	Offered, Shed                        int64
	Publishes, Republished               int64 // writes by the producer; again is every one after a message's first
	Confirmed, Returned, Nacked, Unknown int64 // answers seen, each publish counted
	Repeated                             int64 // of the confirmed: answers for messages that were confirmed before
	Delivered, Redelivered, Distinct     int64
	Returns                              int64 // deliveries of messages that came back from a retry
	Applied, Refused, Duplicates         int64
	Retried, Parked, Acked, Released     int64
	Conflicts                            int64                         // attempts that the database undid since others changed the same rows
	Handled                              [len(event.Results) + 1]int64 // by event.Result
	Copies                               [broker.Unknown + 1]int64     // publishes by workers, by broker.Outcome
	RetriedTo                            []int64                       // by tier; the last is for tiers that are not this run's
	ParkedFor                            map[string]int64              // by reason
	RetriesPerMessage                    map[int]int64                 // messages by the retries that they had when they came to an end
}

// Counts returns the sums so far. They are read one after the other, so they may differ by events under way; none ever falls.
func (l *Ledger) Counts() Counts {
	c := &l.counts
	out := Counts{
		Offered: c.offered.Load(), Shed: c.shed.Load(), Republished: c.again.Load(),
		Confirmed: c.outcomes[broker.Confirmed].Load(), Returned: c.outcomes[broker.Returned].Load(),
		Nacked: c.outcomes[broker.Nacked].Load(), Unknown: c.outcomes[broker.Unknown].Load(),
		Repeated: c.repeated.Load(), Conflicts: c.conflicts.Load(),
		Redelivered: c.redelivered.Load(), Distinct: c.distinct.Load(), Returns: c.returned.Load(),
		Acked: c.acked.Load(), Released: c.released.Load(), RetriedTo: make([]int64, len(c.retriedTo)),
		ParkedFor: l.parkedCounts.copy(), RetriesPerMessage: c.histogram(),
	}
	out.Publishes = c.first.Load() + out.Republished
	out.Delivered = c.fresh.Load() + out.Redelivered
	for i := range c.handled {
		out.Handled[i] = c.handled[i].Load()
	}
	out.Applied, out.Refused, out.Duplicates = out.Handled[event.Applied], out.Handled[event.Refused], out.Handled[event.Duplicate]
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

func (c *counters) histogram() map[int]int64 {
	out := map[int]int64{}
	for i := range c.retries {
		if n := c.retries[i].Load(); n > 0 {
			out[i] = n
		}
	}
	return out
}

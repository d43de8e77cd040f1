package ledger

import "time"

// UnknownAge is an age that cannot be determined.
const UnknownAge time.Duration = -1

// QueueDepths are the broker's message counts, for consumers that report only completed messages.
// The counts carry no ids, so the ledger's records show every unfinished message as in the work
// queue, and the counts correct only the totals of a View.
type QueueDepths struct {
	Ready  int            // in the work queue
	Held   int            // delivered and unacked; the count may be stale, by less than the ledger's grace period
	Tiers  map[string]int // waiting for their next attempt, by nominal tier
	Parked int            // parked messages that no event has reported

	CountsOnly bool // completions are not reported either: only the counts are known
}

// Waiting returns the number of messages that are ready, held or in a tier.
func (d *QueueDepths) Waiting() int {
	n := d.Ready + d.Held
	for _, tier := range d.Tiers {
		n += tier
	}
	return n
}

// SetDepths records the broker's counts. Once all queues have been empty for the grace period,
// unfinished messages are considered gone. With CountsOnly, no message is ever reported as finished
// and the consumers always hold some, so it is enough that no message is ready or in a tier. After
// the first call, Emptied has no effect, because it covers only the work queue.
func (l *Ledger) SetDepths(at time.Duration, d QueueDepths) {
	if d.Waiting() > 0 {
		l.lastQueued.Store(int64(at))
	}
	l.depths.Store(&d)
	before := at - l.gracePeriod
	emptyForGracePeriod := time.Duration(l.lastQueued.Load()) <= before
	onlyHeldRemain := d.CountsOnly && d.Waiting() == d.Held
	if emptyForGracePeriod || onlyHeldRemain {
		l.goneBefore.Store(int64(before))
	}
}

// distribute moves messages from the view's backlog to the places where the broker counted them.
func (v *View) distribute(d *QueueDepths) {
	take := func(n int) int {
		if !d.CountsOnly {
			n = min(n, v.Backlog) // the excess is not from this run, or is already done
		}
		v.Backlog = max(0, v.Backlog-n)
		return n
	}
	take(d.Parked)
	for name := range v.Tiers {
		v.Tiers[name] = UnknownAge
	}
	for name, counted := range d.Tiers {
		v.InTier[name] = take(counted)
		v.RetryDebt += v.InTier[name]
	}
	v.Held = take(d.Held)
	v.Retry = UnknownAge
}

// Keep keeps at most n messages in the backlog, and marks the others done. It is for consumers that
// do not report completions, where only the number of outstanding messages is known, so it assumes
// that the oldest finished first. It must not be called concurrently.
func (l *Ledger) Keep(n int, now time.Duration) {
	goneBefore := time.Duration(l.goneBefore.Load())
	backlog := l.scan(now, goneBefore).backlog
	for more := true; more && backlog > n && l.keepNext < l.Span(); {
		l.update(l.keepNext, func(r *record) {
			switch r.place {
			case ready:
				r.finish(1, reportedDone, now)
				if r.readyAt >= goneBefore { // otherwise it is already gone, and was not counted in backlog
					backlog--
				}
			case unseen, pending: // not at the broker yet: stop, and resume here at the next call
				more = false
			}
		})
		if more {
			l.keepNext++
		}
	}
}

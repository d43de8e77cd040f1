package ledger

import "time"

// Polled is what the watcher of a user's service knows beyond the events that it has reported.
type Polled struct {
	Wire bool          // deliveries and acks are reported as they happen
	Lag  time.Duration // since the last poll for results began; 0 if it failed

	// On the wire, of messages that are settled with the broker and have no result yet:
	Unreported int
	Working    time.Duration // age of the oldest that the service may still be working on
	Copied     time.Duration // age of the oldest that it has published again or rejected
}

// Watch sets the source of what is known of a user's service. Call it before the first View.
func (l *Ledger) Watch(polled func() Polled) { l.polled = polled }

// Left notes that a user's service has settled a delivery with the broker, so that no queue is known to have the message. Its record is kept if a
// result or another delivery is expected.
func (l *Ledger) Left(seq int64, expected bool) {
	l.update(seq, func(r *record) { r.leave(expected) })
}

// complete adds the broker's counts, and what the polls have found, to the view of a user's service.
func (l *Ledger) complete(v *View, where *Lying) {
	var p Polled
	if l.polled != nil {
		p = l.polled()
	}
	if p.Wire {
		v.addUnreported(&p, where)
		return
	}
	v.spread(where)
	v.WorkBound = v.Work
	v.Work, v.Unsettled = max(0, v.Work-p.Lag), max(0, v.Unsettled-p.Lag) // they may have ended since the poll
}

// addUnreported puts unreported messages where the broker has counted more than the records have.
func (v *View) addUnreported(p *Polled, where *Lying) {
	v.Unreported = p.Unreported
	take := func(counted, known int) int {
		n := min(max(0, counted-known), v.Unreported)
		v.Unreported -= n
		return n
	}
	take(where.Parked, 0)
	for name := range v.Tiers {
		v.Tiers[name] = Unknown // the records lack the copies whose routes are not known
	}
	for name, counted := range where.Tiers {
		n := take(counted, v.InTier[name])
		v.InTier[name] += n
		v.RetryDebt += n
	}
	v.Held += take(where.Held, v.Held)
	v.Backlog += take(where.Ready, v.Backlog)
	v.Retry, v.Unsettled = Unknown, max(v.Unsettled, p.Working)
	if v.RetryDebt > 0 {
		v.Unsettled = max(v.Unsettled, p.Copied)
	}
}

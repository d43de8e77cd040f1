package service

import (
	"context"
	"time"

	"spillway/internal/experiment/part"
	"spillway/internal/measure/ledger"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
)

// Unchecked stands where nobody tells what the service has done. Of a message it is known only whether it has left the queues, and during the run
// only how many have.
type Unchecked struct {
	Records Records

	moved     time.Duration // when something was seen to be on its way
	confirmed int64
	left      []leaving
}

// StatisticsWithin is after how long the broker's statistics have everything: channels report every 5 s, and when they end.
const StatisticsWithin = 6 * time.Second

// Records are what a run knows of its messages.
type Records interface {
	Counts() ledger.Counts
	Lies(at time.Duration, where ledger.Lying)
	Keep(n int, now time.Duration)
}

// leaving is how many messages had left the queues at an instant, parked ones not counted.
type leaving struct {
	at time.Duration
	n  int64
}

// Lies hears where messages are, as Records do. Those that the service holds show so late that the last one may be held although the broker counts
// none. One goroutine calls it; the run has ended when Report is called.
func (u *Unchecked) Lies(at time.Duration, where ledger.Lying) {
	n, c := where.Waiting(), u.Records.Counts()
	confirmed := c.Confirmed - c.Repeated
	u.left = append(u.left, leaving{at, confirmed - int64(n) - c.Parked})
	if n > 0 || confirmed != u.confirmed {
		u.moved, u.confirmed = at, confirmed
	}
	if at-u.moved < StatisticsWithin {
		where.Held = max(where.Held, 1)
	}
	where.Unwatched, where.Parked = true, 0 // Keep has these among those that are done
	u.Records.Lies(at, where)
	u.Records.Keep(n, at)
}

// Look implements Done.
func (*Unchecked) Look(context.Context, bool) ([]Row, error) { return nil, nil }

// Audit implements Done.
func (*Unchecked) Audit(_ context.Context, truth *ledger.Truth) error {
	truth.Unwatched()
	return nil
}

// Report implements Done. Without a history from the wire, the settled rate comes from the depths of the queues.
func (u *Unchecked) Report(o *part.Outcome, res *result.Result, f *verdict.Findings) {
	r := &res.Rates
	for _, p := range res.Phases {
		if p.Name == part.PhaseLoad && o.History == nil {
			r.Settled = u.rate(p.StartSeconds, p.EndSeconds)
		}
	}
	f.Warn("effects-not-checked", "%d messages left the queues, and nobody checked what the service did with them, so a lost or a doubled effect does not show: "+
		"set service.done.sql or service.done.event", o.Account.Settled)
}

// rate returns how many messages left the queues each second; nil when there were no two looks in that time.
func (u *Unchecked) rate(from, until float64) *float64 {
	var first, last *leaving
	for i := range u.left {
		if l := &u.left[i]; l.at.Seconds() >= from && l.at.Seconds() <= until {
			if first == nil {
				first = l
			}
			last = l
		}
	}
	if first == last {
		return nil
	}
	return result.Number(float64(last.n-first.n) / (last.at - first.at).Seconds())
}

// Close implements Done.
func (*Unchecked) Close() {}

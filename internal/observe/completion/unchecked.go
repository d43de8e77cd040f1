package completion

import (
	"context"
	"time"

	"spillway/internal/lifecycle"
	"spillway/internal/observe/ledger"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// Unchecked implements Done for a profile without service.done, as long as no commit, call or mail names a message. The
// audit then knows only whether a message has left the queues, and during the run only how many have.
type Unchecked struct {
	Ledger Ledger

	lastActivity time.Duration // when messages were last seen queued or being published
	confirmed    int64
	samples      []departures
}

// StatisticsLag is how far the broker's statistics may lag: channels report every 5 s, and when
// they close.
const StatisticsLag = 6 * time.Second

// Ledger is the part of ledger.Ledger that Unchecked uses.
type Ledger interface {
	Counts() ledger.Counts
	SetDepths(at time.Duration, depths ledger.QueueDepths)
	Keep(n int, now time.Duration)
}

// departures is the number of messages that had left the queues at an instant, excluding parked
// ones.
type departures struct {
	at time.Duration
	n  int64
}

// sample records how many messages have left the queues, and returns that number. The Watcher calls it at every poll of
// the depths.
func (u *Unchecked) sample(at time.Duration, depths *ledger.QueueDepths) int64 {
	c := u.Ledger.Counts()
	departed := c.Confirmed - c.Repeated - int64(depths.Waiting()) - c.Parked
	u.samples = append(u.samples, departures{at, departed})
	return departed
}

// SetDepths passes queue depths on to the ledger, and has it count all messages as done but the newest that are still
// waiting. Only one goroutine may call it, and not concurrently with Report.
func (u *Unchecked) SetDepths(at time.Duration, depths ledger.QueueDepths) {
	waiting := depths.Waiting()
	c := u.Ledger.Counts()
	confirmed := c.Confirmed - c.Repeated
	if waiting > 0 || confirmed != u.confirmed {
		u.lastActivity = at
		u.confirmed = confirmed
	}
	// Unacked messages appear late in the statistics. Assume one until then, so that the drain does not end too early.
	// It is no real message, and so is not among those that the ledger keeps.
	if at-u.lastActivity < StatisticsLag {
		depths.Held = max(depths.Held, 1)
	}
	depths.CountsOnly = true
	depths.Parked = 0 // a parked message is not waiting, so Keep already takes it out of the backlog
	u.Ledger.SetDepths(at, depths)
	u.Ledger.Keep(waiting, at)
}

// Poll implements Done.
func (*Unchecked) Poll(context.Context, bool) ([]Row, error) { return nil, nil }

// Audit implements Done.
func (*Unchecked) Audit(_ context.Context, truth *account.Truth) error {
	truth.Unchecked()
	return nil
}

// Report implements Done. If the proxy did not see when each message was settled (facts.History is
// nil), the settled rate comes from the depths of the queues.
func (u *Unchecked) Report(facts *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	for _, p := range res.Phases {
		if p.Name == lifecycle.PhaseLoad && facts.History == nil && facts.Account.Drops.Setting == "" { // a dropped message leaves the queue too
			res.Rates.Settled = u.rate(p.StartSeconds, p.EndSeconds)
		}
	}
	f.Warn(result.CodeEffectsNotChecked, "%d messages left the queues, but their effects were not checked, so lost or duplicate effects go undetected: "+
		"set service.done.sql, event or command", facts.Account.Settled)
}

// rate returns how many messages per second left the queues, or nil if the interval has fewer than
// two samples.
func (u *Unchecked) rate(from, until float64) *float64 {
	var first, last *departures
	for i := range u.samples {
		if sample := &u.samples[i]; sample.at.Seconds() >= from && sample.at.Seconds() <= until {
			if first == nil {
				first = sample
			}
			last = sample
		}
	}
	if first == last {
		return nil
	}
	return result.Number(float64(last.n-first.n) / (last.at - first.at).Seconds())
}

// Close implements Done.
func (*Unchecked) Close() {}

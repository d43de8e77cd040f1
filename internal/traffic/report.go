package traffic

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/postgres"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/loadgen/outbox"
)

// Report implements lifecycle.Part.
func (ld *Load) Report(facts *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	res.Publish.Mode = ld.published.Mode
	res.Publish.Relay = ld.published.Relay
	if ld.db != nil {
		a := &facts.Account
		res.Publish.Orders = &a.Orders
		res.Publish.OrdersWithoutEvent = &a.OrdersWithoutEvent
		res.Publish.EventsWithoutOrder = &a.EventsWithoutOrder
	}
	if ld.sent != nil {
		res.Publish.SentEachSecond = ld.sent.until(facts.OfferedUntil)
	}
	if ld.cfg.Profile.Load.HasCompactBodies() {
		last := ld.Message(max(0, facts.Account.Offered-1), facts.OfferedUntil)
		res.Publish.HeaderBytes = new(int64(broker.HeaderSize(ld.cfg.Driver, &last)))
	}
	ld.reportPunctuality(facts.Account.Offered, res, f)
	f.Relay(res.Publish.Relay)
	f.Poison(ld.badKind, ld.truth, &facts.Account, res, ld.cfg.Profile)
	f.MessageVersions(&ld.cfg.Profile.Message, ld.truth, ld.TypeOf, ld.IsBad)
	f.WarnOf(result.CodeLiteralValues, ld.cfg.Files.bodyWarning(ld.cfg.Profile))
	ld.rejected.warn(f, facts.Account.Offered)
}

// Audit implements lifecycle.Part. It reads the tables that the load writes: the orders, the pending
// outbox rows, and the rows that the relay skipped.
func (ld *Load) Audit(ctx context.Context, truth *account.Truth) error {
	ld.truth = truth
	if ld.db == nil {
		return nil
	}
	err := ld.db.Orders(ctx, func(seq int64) error {
		truth.Ordered(seq)
		return nil
	})
	if err == nil && ld.outbox != nil {
		err = ld.readOutbox(ctx, truth)
	}
	if err != nil {
		return fmt.Errorf("read orders: %w", err)
	}
	return nil
}

func (ld *Load) readOutbox(ctx context.Context, truth *account.Truth) error {
	err := ld.db.Unsent(ctx, func(seq int64) error {
		truth.Pending(seq)
		return nil
	})
	if err != nil {
		return err
	}
	skipped, err := ld.db.Skipped(ctx, postgres.OutboxOrders, outbox.SkipGrace)
	ld.published.Relay = lifecycle.RelaySummary(ld.outbox.Counts(), ld.outbox.Kills(), skipped)
	ld.published.Relay.PendingMax = new(ld.pending.highest.Load())
	return err
}

// sentPerSecond counts first publishes in each full second of the measured load, by send time, to
// show whether the rate was held. The run's time series cannot show that, since its rows end
// whenever a sample is taken, not exactly on the second. It is safe for concurrent use.
type sentPerSecond struct {
	event.NopLoad
	start   time.Duration // start of the measured load
	seconds []atomic.Int64
}

func newSentPerSecond(start, load time.Duration) *sentPerSecond {
	return &sentPerSecond{start: start, seconds: make([]atomic.Int64, load/time.Second)}
}

// Sent implements event.LoadObserver.
func (p *sentPerSecond) Sent(e event.Sent) {
	since := e.At - p.start
	if e.Republish || since < 0 {
		return
	}
	if i := int(since / time.Second); i < len(p.seconds) {
		p.seconds[i].Add(1)
	}
}

// until returns the counts of the seconds that were complete at end.
func (p *sentPerSecond) until(end time.Duration) []int64 {
	complete := min(len(p.seconds), int(max(0, end-p.start)/time.Second))
	out := make([]int64, complete)
	for i := range out {
		out[i] = p.seconds[i].Load()
	}
	return out
}

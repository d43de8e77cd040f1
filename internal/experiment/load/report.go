package load

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"spillway/internal/event"
	"spillway/internal/experiment/part"
	"spillway/internal/measure/ledger"
	"spillway/internal/postgres"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
	"spillway/loadgen/outbox"
)

// Report implements part.Part.
func (r *Load) Report(o *part.Outcome, res *result.Result, f *verdict.Findings) {
	res.Publish = r.published
	if r.db != nil {
		a := &o.Account
		res.Publish.Orders, res.Publish.OrdersWithoutEvent, res.Publish.EventsWithoutOrder = &a.Orders, &a.OrdersWithoutEvent, &a.EventsWithoutOrder
	}
	if r.sent != nil {
		res.Publish.SentEachSecond = r.sent.until(o.OfferedUntil)
	}
	r.reportPunctuality(o.Account.Offered, res, f)
	part.SkippedRows(res.Publish.Relay, f)
	r.judgeBad(&o.Account, res, f)
	if text := r.cfg.Files.bodyWarning(r.cfg.Profile); text != "" {
		f.Warn("literal-values", "%s", text)
	}
	r.unwritten.warn(f, o.Account.Offered)
}

// Audit implements part.Part: it reads the load side's tables, which events are pending, and what the way of publishing has lost.
func (r *Load) Audit(ctx context.Context, truth *ledger.Truth) error {
	r.truth = truth
	if r.db == nil {
		return nil
	}
	err := r.db.Orders(ctx, func(seq int64) error {
		truth.Ordered(seq)
		return nil
	})
	if err == nil && r.outbox != nil {
		err = r.readOutbox(ctx, truth)
	}
	if err != nil {
		return fmt.Errorf("the orders: %w", err)
	}
	return nil
}

func (r *Load) readOutbox(ctx context.Context, truth *ledger.Truth) error {
	err := r.db.Unsent(ctx, func(seq int64) error {
		truth.Pending(seq)
		return nil
	})
	if err != nil {
		return err
	}
	skipped, err := r.db.Skipped(ctx, postgres.OutboxOrders, outbox.SkipGrace)
	r.published.Relay = part.RelaySummary(r.outbox.Counts(), r.outbox.Kills(), skipped)
	r.published.Relay.PendingMax = new(r.pending.most.Load())
	return err
}

// sentPerSecond counts the first publishes in each whole second of the measured load, by the instant of sending: whether the rate
// was kept, second by second. The rows of the series cannot say so, since they end when the probe looks. It is safe for
// concurrent use.
type sentPerSecond struct {
	event.NopLoad
	start   time.Duration // of the measured load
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

// until returns the counts of the seconds that were over when the offering ended.
func (p *sentPerSecond) until(end time.Duration) []int64 {
	whole := min(len(p.seconds), int(max(0, end-p.start)/time.Second))
	out := make([]int64, whole)
	for i := range out {
		out[i] = p.seconds[i].Load()
	}
	return out
}

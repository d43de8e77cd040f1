package requests

import (
	"context"

	"spillway/internal/event"
	"spillway/internal/result"
	"spillway/internal/run/lifecycle"
	"spillway/internal/sys/sparse"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/internal/validate/orders"
)

// Audit implements lifecycle.Part. The service has exited.
func (t *Tracker) Audit(ctx context.Context, _ *account.Truth) (err error) {
	t.audited, err = t.readOrders(ctx)
	return err
}

// Reconcile has the requests judged, once truth has the queues. sawAll means that the proxy has missed no
// traffic.
func (t *Tracker) Reconcile(o *lifecycle.Outcome, truth *account.Truth, sawAll bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.cfg.Profile
	t.judgement = orders.Judge(orders.Evidence{
		Profile: p, Requests: t.all, Risks: t.Risks, OrdersFrom: t.audited.from, SawAll: sawAll,
		Cut:       o.Drain == nil || o.Interrupted || !o.Drained && t.wiring.Clock.Now()-t.progressAt < result.StallTime,
		LoadStart: lifecycle.LeadTime + p.Load.Warmup, ProbeEvents: len(t.usual.IDs), StrayKeys: t.strayKeys(), Timeouts: t.byStatus[statusTimeout],
	}, truth)
	for seq, r := range t.all {
		hasEvent := r.HasEvent(seq, truth)
		t.settleLedger(t.at(seq), seq, hasEvent)
		if !hasEvent && truth.Flags(seq)&(account.OrderWithoutEvent|account.EventPending) == 0 {
			t.wiring.Forget(seq)
		}
	}
}

// all yields the evidence of each request. The caller holds mu.
func (t *Tracker) all(yield func(int64, orders.Request) bool) {
	var overtaken sparse.Table[bool]
	t.eachOvertaken(func(seq int64) { overtaken.Set(seq, true) })
	for seq := range int64(len(t.requests)) {
		r := t.at(seq)
		evidence := orders.Request{
			Publishes: r.Publishes, Due: r.due, Class: r.class, Delivered: r.deliveredAt > 0,
			HasOrder: t.audited.committed.At(seq), Pending: t.audited.pending.At(seq), Overtaken: overtaken.At(seq),
		}
		if !yield(seq, evidence) {
			return
		}
	}
}

// settleLedger makes the ledger's account agree with what has reached the queue.
func (t *Tracker) settleLedger(r *request, seq int64, hasEvent bool) {
	if r.class == orders.Unsent {
		return
	}
	if hasEvent && r.publishes == 0 { // its publish has bypassed the proxy
		t.observer.Sent(event.Sent{Seq: seq, Scheduled: r.due, At: r.due, Relayed: true, Warmup: true})
	}
	t.wiring.Enqueued(seq, hasEvent)
}

// Report implements lifecycle.Part.
func (t *Tracker) Report(_ *lifecycle.Outcome, res *result.Result, f *validate.Findings) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.judgement.Report(res, f)
	q := res.Requests
	q.ByStatus, q.EndsAtQueue, q.Delivered = t.byStatus, t.cfg.Profile.EndsAtQueue(), t.delivered
	if t.published > 0 {
		q.Confirms, q.Mandatory, q.Persistent = !t.NoConfirms, !t.NotMandatory, !t.NotPersistent
	}
}

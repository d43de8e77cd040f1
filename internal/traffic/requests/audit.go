package requests

import (
	"context"
	"maps"
	"slices"
	"time"

	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/internal/validate/orders"
)

// Audit implements lifecycle.Part. The service has exited.
func (t *Tracker) Audit(ctx context.Context, _ *account.Truth) error {
	err := t.readOrders(ctx)
	t.audited = err == nil
	t.Overtaken()
	return err
}

// evidence returns what is known so far. The caller holds mu for as long as it uses it.
func (t *Tracker) evidence() *orders.Evidence {
	p := t.cfg.Profile
	return &orders.Evidence{
		Profile: p, Requests: t.all, Reference: t.reference, Risks: t.Risks, Strays: t.strays(),
		HasQuery: p.Service.Committed != "", HasCommits: t.wiring.Commits.MayName() && !t.overflow,
		LoadStart: lifecycle.LeadTime + p.Load.Warmup, ProbeEvents: t.probeEvents, PendingClears: t.pendingClears,
		Timeouts: t.byStatus[statusTimeout], BrokenOnReuse: t.brokenOnReuse, Swallowed: t.swallowed,
	}
}

func (t *Tracker) all(yield func(int64, *orders.Request) bool) {
	for i := 0; i < len(t.requests) && yield(int64(i), &t.requests[i].Request); {
		i++
	}
}

// Reconcile has the requests judged, once truth has the queues. sawAll means that the proxy has missed no
// traffic.
func (t *Tracker) Reconcile(facts *lifecycle.Facts, truth *account.Truth, sawAll bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.unreadable != nil {
		truth.Unaudited(t.unreadable.Error())
	}
	for seq, r := range t.all {
		r.Found = r.Found || truth.Found(seq)
	}
	e := t.evidence()
	end := t.wiring.Clock.Offset(t.readAt)
	e.Unread, e.SawAll, e.Waited, e.Silent = !t.audited, sawAll, t.readAt.Sub(t.startedAt), end-t.lastPublishAt
	e.UnnamedRoutes = slices.Collect(maps.Keys(t.unnamed))
	wasStillDraining := !facts.Drained && t.wiring.Clock.Now()-t.progressAt < result.StallTime
	e.Cut = facts.Drain == nil || facts.Interrupted || wasStillDraining
	t.judgement = orders.Judge(e, truth)
	for seq, r := range t.all {
		t.reconcileLedger(t.at(seq), seq)
		if !r.HasEvent() && truth.Flags(seq)&(account.OrderWithoutEvent|account.EventPending) == 0 {
			t.wiring.Forget(seq)
		}
	}
	if t.cfg.Reference != nil && len(t.cfg.Profile.Faults) == 0 {
		*t.cfg.Reference = t.asReference()
	}
}

// longLag is the time from a request to its event beyond which a relay must have slept.
const longLag = time.Second

// asReference returns what the run has shown. A relay that sleeps has begun to do so at the event of the probe.
func (t *Tracker) asReference() orders.Reference {
	reference := orders.Reference{Period: t.longestLag}
	if t.longestLag > longLag {
		reference.Period += t.began.Sub(t.probeEventAt)
	}
	for _, r := range t.all {
		kept := *r
		kept.Commits = slices.Clone(r.Commits)
		kept.Events = slices.Clone(r.Events)
		reference.Requests = append(reference.Requests, kept)
	}
	return reference
}

// Period returns the longest time for which the relay may sleep, or 0 without a reference.
func (t *Tracker) Period() time.Duration {
	if t.reference == nil {
		return 0
	}
	return t.reference.Period
}

// reconcileLedger makes the ledger's account agree with what has reached the queue.
func (t *Tracker) reconcileLedger(r *request, seq int64) {
	if r.Class == orders.Unsent {
		return
	}
	if r.HasEvent() && r.publishes == 0 { // its publish has bypassed the proxy
		t.observer.Sent(event.Sent{Seq: seq, Scheduled: r.Due, At: r.Due, Relayed: true, Warmup: true})
	}
	t.wiring.Enqueued(seq, r.HasEvent())
}

// Report implements lifecycle.Part.
func (t *Tracker) Report(_ *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.judgement.Report(res, f)
	q := res.Requests
	q.ByStatus, q.EndsAtQueue, q.Delivered = t.byStatus, t.cfg.Profile.EndsAtQueue(), t.delivered
	if t.published > 0 {
		q.Confirms = !t.NoConfirms
		q.Mandatory = !t.NotMandatory
		q.Persistent = !t.NotPersistent
	}
}

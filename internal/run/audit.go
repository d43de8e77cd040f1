package run

import (
	"context"
	"time"

	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/sut/builtin"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// auditTimeout returns the timeout for auditing the given number of messages. The database returns
// ten million rows a minute; the timeout allows five times as long, plus a fixed time for a busy
// server to respond.
func auditTimeout(messages int64) time.Duration {
	const atLeast, perMessage = 5 * time.Minute, 30 * time.Microsecond
	return atLeast + time.Duration(messages)*perMessage
}

// audit reads what the servers hold and assigns each message its final state. It runs after all
// workers have stopped and before anything is removed, even in an interrupted run.
func (r *run) audit() {
	r.monitor.EnterPhase(lifecycle.PhaseAudit)
	start := r.clock.Now()
	ctx, cancel := context.WithTimeout(context.Background(), auditTimeout(r.ledger.Span()))
	defer cancel()

	truth := account.NewTruth(r.ledger.Span())
	r.system.ReadDatabase(ctx, &r.Facts, truth)

	for _, p := range r.parts {
		if err := p.Audit(ctx, truth); err != nil {
			truth.Unaudited(err.Error())
		}
	}

	for _, what := range r.Namespace.NotAudited() {
		truth.Unaudited(what)
	}

	r.env = r.environment() // between the two reads, so that messages moving between queues have more time to arrive
	r.system.ReadQueues(ctx, &r.Facts, truth)
	r.reconcile(truth)
	r.parts = append(r.parts, &brokerReport{broker: r.Broker, profile: r.Profile}) // it only reports, after all others
	r.phases = append(r.phases, phase(lifecycle.PhaseAudit, start, r.clock.Now()))
}

// reconcile compares what the servers hold with the ledger, and records the facts by which the run is judged.
func (r *run) reconcile(truth *account.Truth) {
	r.Account = r.ledger.Account(truth)
	r.Expect = &r.Profile.Expect
	if r.opts.Drill {
		r.Expect = validate.DrillExpect(r.Profile.Expect, &r.Account)
	}

	r.Exceptions = r.ledger.Exceptions(truth, r.Account)
	r.unhandled = validate.Unhandled{Messages: r.findUnhandled(truth), Quantile: r.handledQuantile}
}

// queuesAtEnd returns the queues that hold the parked and queued messages, or nil if they are
// unknown.
func (r *run) queuesAtEnd() []result.QueueAtEnd {
	a := &r.Account
	counts := a.Queues
	isRunningService := r.Plan.InUse // only its parking queue is known, which is the whole answer if nothing is queued
	if isRunningService && a.Queued == 0 && a.Parked > 0 {
		counts = []account.QueueCount{{Name: r.Plan.Parking, Role: account.InParking, Messages: a.Parked}}
	}

	if counts == nil || r.Unobserved {
		return nil
	}

	roles := [...]string{account.InWork: result.RoleWork, account.InTier: result.RoleRetry, account.InParking: result.RoleParking}
	queues := make([]result.QueueAtEnd, len(counts))
	for i, c := range counts {
		queues[i] = result.QueueAtEnd{Name: c.Name, Role: roles[c.Role], Messages: c.Messages}
	}
	return queues
}

// leftovers returns where the run's messages and effects are stored.
func (r *run) leftovers() Leftovers {
	l := Leftovers{Vhost: r.Namespace.Scope(), Parking: r.Plan.Parking, Schema: r.DB.Schema()}
	for _, name := range r.Plan.QueueNames() {
		if name != r.Plan.EventsQueue {
			l.Queues = append(l.Queues, name)
		}
	}
	if workers, ok := r.system.(*builtin.System); ok {
		l.Record = workers.PerformedEffects()
	}
	return l
}

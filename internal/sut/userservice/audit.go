package userservice

import (
	"context"
	"errors"
	"fmt"

	"spillway/internal/broker/admin"
	"spillway/internal/envelope"
	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/sut"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/internal/validate/diagnosis"
)

// audit finds out where each message has ended, once the service has stopped.
type audit struct {
	*sut.Env
	service  *service
	evidence *evidence
	drain    *drain

	noEffectCode string         // the code of the finding that no message was seen to take effect, or ""
	overdue      map[int64]bool // messages that have awaited the service's job for longer than Env.JobLimit
	discarded    []int64        // see diagnosis.Audit.Discarded
}

// readQueues adds what the queues hold to truth, and then what each observer concludes from that.
func (au *audit) readQueues(ctx context.Context, facts *lifecycle.Facts, truth *account.Truth) {
	switch {
	case au.Plan.InUse:
		au.evidence.shared.readInUse(ctx, facts, truth)
	case au.Profile.EndsAtQueue():
		au.readEvents(ctx, truth)
	case au.evidence.vhost != nil: // all queues of the virtual host are watched, not only those of the plan
		au.drain.markQuiescent(facts)
		au.readVhost(ctx, truth)
	default:
		au.setOutputs()
		au.ReadPlanQueues(ctx, &au.evidence.wiring, truth)
	}
	if au.service.producer != nil {
		au.service.producer.Reconcile(facts, truth, au.evidence.seesWire())
	}
	au.doubtLosses(facts, truth)
	au.markLate(truth)
	au.service.setup.release() // frees the ports and files for a reference run, which the calls below may start
	if au.evidence.commits != nil {
		au.evidence.commits.Reconcile(facts, truth)
	}
	au.evidence.watcher.Load().Reconcile(truth)
	au.discarded = au.evidence.discards.Mark(au.evidence.wiring.Messages.Counts().Offered, truth)
	au.evidence.followUps.reconcile(facts, truth)
	au.evidence.outcomes.reconcile(facts, truth)
}

// readEvents is the audit of a run that ends at the queue: each event that is found there counts as applied.
func (au *audit) readEvents(ctx context.Context, truth *account.Truth) {
	contents, err := au.Namespace.Read(ctx, au.Plan.QueueNames(), expectNoMore)
	if err != nil && !errors.Is(err, admin.ErrNotFound) { // a queue that is not durable goes with a restart
		truth.Unaudited(fmt.Sprintf("read the queues: %v", err))
	}
	for _, messages := range contents.Found {
		for _, m := range messages {
			if seq := m.Sequence(au.RunID); seq != envelope.NoSeq && !truth.Handled(seq) {
				truth.Effects(seq, 1, 0) // applied once, never refused
			}
		}
	}
}

// expectNoMore is the callback of Namespace.Read that does not wait for messages that cannot be read yet.
func expectNoMore(map[string][]admin.Stored) bool { return false }

// setOutputs tells a broker that is searched for missing messages which places hold the service's output instead.
func (au *audit) setOutputs() {
	if namespace, searches := au.Namespace.(admin.Searching); searches {
		outputs := au.Outputs
		outputs.Declared = au.Profile.Service.Outputs
		outputs.BodyBytes = au.Files.BodyBytes(au.Profile)
		namespace.SetOutputs(outputs)
	}
}

// doubtLosses examines the messages that the audit has not found. It records which of them the broker has dropped, and
// why the rest need not be lost: for example, the set-up is suspect if no message at all took effect.
func (au *audit) doubtLosses(facts *lifecycle.Facts, truth *account.Truth) {
	p := au.Profile
	if au.Unobserved || p.EndsAtQueue() {
		return
	}
	hasOtherCause := facts.Interrupted || au.evidence.effects.Load().Failing() // either explains why no effect was seen
	isSuspect := !hasOtherCause && validate.SetupIsSuspect(p, au.evidence.wiring.Messages.Counts().Confirmed, truth)
	if !isSuspect || au.evidence.unchecked() { // a run that checks no effects is always suspect
		au.markDroppedByLimit(facts, truth)
	}
	if au.evidence.unchecked() {
		au.doubtUncheckedLosses(isSuspect, truth)
	} else {
		au.doubtCheckedLosses(facts, isSuspect, truth)
	}
}

// doubtUncheckedLosses is doubtLosses for a run that does not know which messages were handled. A suspect set-up only
// gets a finding, since loss is unknown anyway, and the effects may be outside the database.
func (au *audit) doubtUncheckedLosses(isSuspect bool, truth *account.Truth) {
	// Released deliveries do not count here: a consumer whose channel closed may have had an unseen effect.
	au.markDropped(diagnosis.Requeued, truth)
	written, allCommitsRead := au.evidence.commits.FirstWrites()
	if !isSuspect || !allCommitsRead {
		return
	}
	switch {
	case len(written) > 0: // the service writes, but no row names a message
		au.noEffectCode = result.CodeNoKnownID
	case au.evidence.commits.HasUnlogged(): // it may have written to an unlogged table, which no commit shows
	case validate.InjectsNoFailure(au.Profile):
		au.noEffectCode = result.CodeSetupSuspect
	}
}

// doubtCheckedLosses is doubtLosses for a run that knows which messages were handled.
func (au *audit) doubtCheckedLosses(facts *lifecycle.Facts, isSuspect bool, truth *account.Truth) {
	if !isSuspect {
		au.markDropped(diagnosis.Requeued|diagnosis.Released, truth)
	}
	validate.DoubtUnfinished(facts.Drain, au.Profile.Drain.Timeout, truth)
	hasServiceDone := !au.Profile.Unchecked() // otherwise only commits or stand-ins have named the handled messages
	switch {
	case isSuspect:
		au.noEffectCode = result.CodeSetupSuspect
		truth.Inconclusive(validate.NoEffect)
	case hasServiceDone && !au.service.isProducer():
		// A message that has a commit, but that service.done never reported, may be stored for a background job.
		stored := au.evidence.watcher.Load().Stored(au.evidence.stoppedAt)
		au.overdue = stored.Doubt(truth, au.JobLimit)
	}
}

// markDropped records the messages that the audit has not found, although their last delivery went back to the broker
// in one of the given ways: Requeued by a nack or reject, or Released by a closed channel. The broker dropped them.
func (au *audit) markDropped(ways diagnosis.Flag, truth *account.Truth) {
	if !au.evidence.seesDeliveries() || au.service.isProducer() || !truth.Complete() {
		return
	}
	au.evidence.recorder.Read(func(w *diagnosis.Wire) {
		for seq := range w.Returned(ways) {
			if !truth.Found(seq) {
				truth.Dropped(seq)
			}
		}
	})
}

// markDroppedByLimit records the messages that the broker has dropped before their delivery, or that it may have.
func (au *audit) markDroppedByLimit(facts *lifecycle.Facts, truth *account.Truth) {
	ev := au.evidence
	if au.service.isProducer() { // its events are not the run's publishes
		return
	}
	e := validate.DropEvidence{
		Limits:     facts.Limits,
		Messages:   ev.wiring.Messages,
		OnlyRoute:  !ev.vhost.HasOtherSubscriber(),
		Publishes:  ev.wiring.Messages.Counts().Publishes,
		Bytes:      int64(au.Files.BodyBytes(au.Profile)),
		Elapsed:    ev.wiring.Clock.Now(),
		Rate:       float64(ev.wiring.Messages.Counts().Offered) / max(1, facts.OfferedUntil.Seconds()),
		PeakQueued: ev.watcher.Load().PeakQueued(),
	}
	if au.Profile.Hosted() { // only RabbitMQ counts bodies alone
		const usualHeaderBytes = 200
		e.Bytes += usualHeaderBytes
	}
	ev.recorder.Read(func(w *diagnosis.Wire) {
		if ev.seesDeliveries() {
			e.Undelivered = w.Undelivered(ev.wiring.Load().IsBad)
			e.GivenBack = w.GivenBack
		}
		e.Mark(truth)
	})
}

// markLate records the events of a drill that the service may have skipped as outdated.
func (au *audit) markLate(truth *account.Truth) {
	cameLate := au.evidence.cameLate()
	ordersHaveOneEvent := cameLate == nil
	if ordersHaveOneEvent || au.EffectPairing == nil {
		return
	}
	for seq := range truth.Span() {
		if cameLate(seq) {
			truth.Late[seq] = true
		}
	}
}

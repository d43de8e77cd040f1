package userservice

import (
	"slices"

	"spillway/internal/broker/admin"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/completion"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// This file ends the waits of the drain and the audit early, when evidence shows that they would find nothing.

// idleService is what the drain saw when the service first had nothing left to do.
type idleService struct {
	run      completion.IgnoringRun
	activity completion.Activity
}

// mayShortenWaits reports whether the run injects no failure, and sees every queue and delivery of a consumer.
func (dr *drain) mayShortenWaits() bool {
	return validate.InjectsNoFailure(dr.Profile) && dr.service.producer == nil && dr.evidence.vhost != nil && dr.evidence.seesDeliveries() && !dr.Unobserved
}

// ignoresRest implements sut.Consumers.IgnoresRest. It decides once, when the service is first idle with messages
// unfinished: the drain may end if earlier runs have shown that the service ignores such messages. Only the pairs of a
// gate take this shortcut. A reference run that had missed a late write would make a sound drill fail.
func (dr *drain) ignoresRest() bool {
	if !isGatePair(dr.Env) || dr.idle != nil || !dr.mayShortenWaits() { // a wait that has begun lasts in full
		return false
	}
	watcher := dr.evidence.watcher.Load()
	activity := watcher.Activity()
	ignored, isIdle := watcher.Ignored()
	count := int64(len(ignored.Traceless) + len(ignored.Partial))
	if !isIdle || count == 0 {
		return false
	}
	run := dr.ignoringRun(ignored)
	allowed := dr.Profile.Expect.WithoutEffect
	isAllowed := dr.Profile.Service.MayIgnore() && (allowed == nil || count <= *allowed)
	run.WaitedInFull = !isAllowed || watcher.FinishesLate() || !dr.Ignoring.Expects(run)
	dr.idle = &idleService{run: run, activity: activity}
	return !run.WaitedInFull
}

func (dr *drain) ignoringRun(ignored completion.Ignored) completion.IgnoringRun {
	slices.Sort(ignored.Traceless)
	slices.Sort(ignored.Partial)
	return completion.IgnoringRun{Ignored: ignored, Profile: dr.Profile, Seed: dr.evidence.wiring.Seed, Messages: dr.evidence.wiring.Messages.Counts().Offered}
}

// learnIgnoring tells the later runs of a gate what the waits have shown. Call it just before the service is stopped.
func (dr *drain) learnIgnoring(facts *lifecycle.Facts) {
	watcher := dr.evidence.watcher.Load()
	switch {
	case !isGatePair(dr.Env):
	case watcher.FinishesLate(), dr.idle != nil && dr.idle.activity != watcher.Activity():
		dr.Ignoring.Refute()
	case !dr.mayShortenWaits() || !facts.Drained || facts.Interrupted:
	case dr.idle != nil:
		dr.Ignoring.Learn(dr.idle.run)
	default: // the drain had nothing to wait for
		dr.Ignoring.Learn(dr.ignoringRun(completion.Ignored{Partial: watcher.Partial()}))
	}
}

// markQuiescent spares the audit the wait for messages in transit between queues, if the service has done nothing
// at the broker since the drain found them empty.
func (dr *drain) markQuiescent(facts *lifecycle.Facts) {
	namespace, ok := dr.Namespace.(admin.Quiescer)
	if ok && facts.Drained && dr.mayShortenWaits() && dr.evidence.watcher.Load().Activity().LastOnWire.Before(dr.drainedAt) {
		namespace.MarkQuiescent(dr.drainedAt)
	}
}

// brokerMayHideMissing reports whether a message that the audit has not found may be one that the broker holds but
// does not deliver. Only the broker's statistics show those, seconds later. A message that was acked is gone.
func (dr *drain) brokerMayHideMissing(truth *account.Truth) bool {
	if !dr.mayShortenWaits() {
		return true
	}
	for seq := range dr.evidence.wiring.Messages.Counts().Offered {
		if !truth.Handled(seq) && !truth.Found(seq) && !dr.evidence.recorder.AckedWithoutCopy(seq) {
			return true
		}
	}
	return false
}

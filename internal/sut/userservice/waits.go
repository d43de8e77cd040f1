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
//
// A service may ack some messages and ignore them on purpose. A drain cannot tell those from slow work, so it waits for
// them. The runs of a gate share what those waits have shown, in Env.Ignoring: once two runs have waited in vain for
// the same messages, later runs skip the wait. Any late work refutes that for the rest of the gate.

// idleService is what the drain saw when the service first had nothing left to do.
type idleService struct {
	run      completion.IgnoringRun // the messages that it had ignored
	activity completion.Activity    // changes if the service does anything afterwards
}

// mayShortenWaits reports whether the run injects no failure, and sees every queue and delivery of a consumer.
func (dr *drain) mayShortenWaits() bool {
	if !validate.InjectsNoFailure(dr.Profile) || dr.service.isProducer() {
		return false
	}
	seesEveryQueue := dr.evidence.vhost != nil
	return seesEveryQueue && dr.evidence.seesDeliveries() && !dr.Unobserved
}

// ignoresRest implements sut.Consumers.IgnoresRest. It decides once, when the service is first idle with messages
// unfinished: the drain may end if earlier runs have shown that the service ignores such messages. Only the pairs of a
// gate take this shortcut. Drills do not, since a reference run that missed a late write would make a sound drill fail.
func (dr *drain) ignoresRest() bool {
	hasDecided := dr.idle != nil // if it is asked again, the decision was to wait
	if !dr.Env.IsGatePair || hasDecided || !dr.mayShortenWaits() {
		return false
	}
	watcher := dr.evidence.watcher.Load()
	activity := watcher.Activity()
	ignored, isIdle := watcher.Ignored()
	count := int64(len(ignored.Traceless) + len(ignored.Partial)) // acked with none, or only some, of the usual writes
	if !isIdle || count == 0 {
		return false
	}
	run := dr.ignoringRun(ignored)
	limit := dr.Profile.Expect.WithoutEffect
	isWithinLimit := limit == nil || count <= *limit
	isAllowed := dr.Profile.Service.MayIgnore() && isWithinLimit
	skipsWait := isAllowed && !watcher.FinishesLate() && dr.Ignoring.Expects(run)
	run.WaitedInFull = !skipsWait
	dr.idle = &idleService{run: run, activity: activity}
	return skipsWait
}

func (dr *drain) ignoringRun(ignored completion.Ignored) completion.IgnoringRun {
	slices.Sort(ignored.Traceless)
	slices.Sort(ignored.Partial)
	return completion.IgnoringRun{Ignored: ignored, Profile: dr.Profile, Seed: dr.evidence.wiring.Seed, Messages: dr.evidence.wiring.Messages.Counts().Offered}
}

// learnIgnoring tells the later runs of a gate what the waits have shown. Call it just before the service is stopped.
func (dr *drain) learnIgnoring(facts *lifecycle.Facts) {
	if !dr.Env.IsGatePair {
		return
	}
	watcher := dr.evidence.watcher.Load()
	wasIdle := dr.idle != nil
	switch {
	case watcher.FinishesLate(): // a message took effect long after its ack
		dr.Ignoring.Refute()
	case wasIdle && dr.idle.activity != watcher.Activity(): // the service only seemed to have finished
		dr.Ignoring.Refute()
	case !dr.mayShortenWaits() || !facts.Drained || facts.Interrupted: // such a run proves nothing
	case wasIdle:
		dr.Ignoring.Learn(dr.idle.run)
	default: // the drain had nothing to wait for
		dr.Ignoring.Learn(dr.ignoringRun(completion.Ignored{Partial: watcher.Partial()}))
	}
}

// markQuiescent spares the audit the wait for messages in transit between queues, if the service has done nothing
// at the broker since the drain found them empty.
func (dr *drain) markQuiescent(facts *lifecycle.Facts) {
	namespace, ok := dr.Namespace.(admin.Quiescer)
	if !ok || !facts.Drained || !dr.mayShortenWaits() {
		return
	}
	if dr.evidence.watcher.Load().Activity().LastOnWire.Before(dr.drainedAt) {
		namespace.MarkQuiescent(dr.drainedAt)
	}
}

// brokerMayHideMissing reports whether a message that the audit has not found may be one that the broker holds but
// does not deliver. Only the broker's statistics show those, seconds later. The broker cannot hold a message that the
// service has acked without publishing a copy.
func (dr *drain) brokerMayHideMissing(truth *account.Truth) bool {
	if !dr.mayShortenWaits() {
		return true
	}
	for seq := range dr.evidence.wiring.Messages.Counts().Offered {
		isAccountedFor := truth.Handled(seq) || truth.Found(seq)
		if !isAccountedFor && !dr.evidence.recorder.AckedWithoutCopy(seq) {
			return true
		}
	}
	return false
}

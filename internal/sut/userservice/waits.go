package userservice

import (
	"slices"

	"spillway/internal/broker/admin"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/completion"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// This file ends the waits of the drain and the audit when evidence shows that they would find nothing. All of it
// needs the wire observer, and a run without faults.

// idleService is what the drain saw when the service first had nothing left to do.
type idleService struct {
	run      completion.IgnoringRun
	activity completion.Activity
}

// mayShortenWaits reports whether the run has such evidence.
func (u *System) mayShortenWaits() bool {
	return validate.IsCalm(u.Profile) && u.producer == nil && u.vhost != nil && u.seesWire() && u.tapNamesDeliveries() && !u.Unobserved
}

// ignoresRest implements sut.Consumers.IgnoresRest. Only the pairs of a gate use it. A reference run that had missed a
// late write would make a sound drill fail.
func (u *System) ignoresRest() bool {
	if u.PairSeed == 0 || u.idle != nil || !u.mayShortenWaits() { // a wait that has begun lasts in full
		return false
	}
	watcher := u.watcher.Load()
	activity := watcher.Activity()
	ignored, isIdle := watcher.Ignored()
	count := int64(len(ignored.Traceless) + len(ignored.Partial))
	if !isIdle || count == 0 {
		return false
	}
	run := u.ignoringRun(ignored)
	allowed := u.Profile.Expect.WithoutEffect
	isAllowed := u.Profile.Service.MayIgnore() && (allowed == nil || count <= *allowed)
	run.WaitedInFull = !isAllowed || watcher.FinishesLate() || !u.Ignoring.Expects(run)
	u.idle = &idleService{run: run, activity: activity}
	return !run.WaitedInFull
}

func (u *System) ignoringRun(ignored completion.Ignored) completion.IgnoringRun {
	slices.Sort(ignored.Traceless)
	slices.Sort(ignored.Partial)
	return completion.IgnoringRun{Ignored: ignored, Profile: u.Profile, Seed: u.wiring.Seed, Messages: u.wiring.Messages.Counts().Offered}
}

// learnIgnoring tells the later runs of a gate what the waits have shown. Call it just before the service is stopped.
func (u *System) learnIgnoring(facts *lifecycle.Facts) {
	watcher := u.watcher.Load()
	switch {
	case u.PairSeed == 0:
	case watcher.FinishesLate(), u.idle != nil && u.idle.activity != watcher.Activity():
		u.Ignoring.Refute()
	case !u.mayShortenWaits() || !facts.Drained || facts.Interrupted:
	case u.idle != nil:
		u.Ignoring.Learn(u.idle.run)
	default: // the drain had nothing to wait for
		u.Ignoring.Learn(u.ignoringRun(completion.Ignored{Partial: watcher.Partial()}))
	}
}

// markQuiescent spares the audit the wait for messages in transit between queues, if the service has done nothing
// at the broker since the drain found them empty.
func (u *System) markQuiescent(facts *lifecycle.Facts) {
	namespace, ok := u.Namespace.(admin.Quiescer)
	if ok && facts.Drained && u.mayShortenWaits() && u.watcher.Load().Activity().LastOnWire.Before(u.drainedAt) {
		namespace.MarkQuiescent(u.drainedAt)
	}
}

// brokerMayHideMissing reports whether a message that the audit has not found may be one that the broker holds but
// does not deliver. Only the broker's statistics show those, seconds later. A message that was acked is gone.
func (u *System) brokerMayHideMissing(truth *account.Truth) bool {
	if !u.mayShortenWaits() {
		return true
	}
	for seq := range u.wiring.Messages.Counts().Offered {
		if !truth.Handled(seq) && !truth.Found(seq) && !u.recorder.AckedWithoutCopy(seq) {
			return true
		}
	}
	return false
}

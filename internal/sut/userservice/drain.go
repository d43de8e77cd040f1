package userservice

import (
	"context"
	"slices"
	"time"

	"spillway/internal/broker"
	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/sut"
)

// drain decides what the run waits for after the load, so that slow work is never taken for a loss.
type drain struct {
	*sut.Env
	service  *service
	evidence *evidence

	idle      *idleService // nil unless the service was seen to be idle; see waits.go
	drainedAt time.Time
}

// pending counts the queued messages to wait for. Messages that may belong to another producer, or may be the
// service's output events, count only up to the number of the run's unresolved messages.
func (dr *drain) pending(ctx context.Context) (int, error) {
	if dr.Profile.EndsAtQueue() {
		return 0, nil
	}
	dr.evidence.watcher.Load().PollSoon() // the drain waits for the last results
	if dr.evidence.vhost != nil {
		ofLoad, mayBeOutput, err := dr.evidence.vhost.Pending(ctx)
		return ofLoad + min(mayBeOutput, dr.evidence.view().Unresolved()), err
	}
	ready, err := dr.ReadyInPlan(ctx)
	if dr.Plan.InUse {
		ready = min(ready, dr.evidence.view().Backlog)
	}
	return ready, err
}

// missing implements sut.Consumers.Missing. It counts the unfinished messages to wait for although no queue holds them,
// since the service may have stored them for later. It returns 0 if the run could not see them finish.
func (dr *drain) missing(ctx context.Context) int {
	if dr.service.producer != nil {
		// First wait for the events of the requests, and then for their consumer, if there is one.
		if n := dr.service.producer.Outstanding(ctx); n > 0 || dr.Profile.EndsAtQueue() {
			return n
		}
	}
	if dr.evidence.unchecked() || dr.mayIgnoreRest() || dr.evidence.effects.Load().Failing() {
		return 0
	}
	n := dr.unfinished() - dr.ofUnnamedTypes()
	if n <= 0 {
		return n
	}
	var parked map[int64]bool
	if dr.evidence.vhost != nil {
		parked = dr.parkedInVhost(ctx)
	}
	return n - len(parked) - dr.discarded(parked)
}

// unfinished returns the number of confirmed messages that no event has reported as applied or parked.
func (dr *drain) unfinished() int {
	c := dr.evidence.wiring.Messages.Counts()
	if dr.service.producer != nil { // a confirm does not prove that an event was enqueued
		_, delivered := dr.service.producer.Traffic()
		return int(delivered - c.Applied - c.Parked)
	}
	distinct := c.Confirmed - c.Repeated // a message that was published again may be confirmed twice
	return int(distinct - c.Applied - c.Parked)
}

// ofUnnamedTypes counts the unresolved messages that a drill need not wait for: under steady load, no commit named a
// message of their type, so none is expected now.
func (dr *drain) ofUnnamedTypes() int {
	if dr.WritePairing == nil || len(dr.WritePairing.UnnamedTypes) == 0 {
		return 0
	}
	reliesOnCommits := dr.Profile.Unchecked() && dr.evidence.commits.Names() // in place of service.done
	if !reliesOnCommits {
		return 0
	}
	return dr.evidence.watcher.Load().CountUnresolved(func(seq int64) bool {
		return slices.Contains(dr.WritePairing.UnnamedTypes, dr.evidence.wiring.Load().TypeOf(seq))
	})
}

// parkedInVhost returns the unresolved messages that are in the parking queues.
func (dr *drain) parkedInVhost(ctx context.Context) map[int64]bool {
	parked := map[int64]bool{}
	for seq := range dr.evidence.vhost.Parked(ctx) {
		if dr.evidence.wiring.Messages.Unresolved(seq) {
			parked[seq] = true
		}
	}
	return parked
}

// mayIgnoreRest reports whether a drain need not wait for the messages that no commit has named. The service
// may mean to ignore them, so a run without faults waits only until it has stopped finishing any.
func (dr *drain) mayIgnoreRest() bool {
	p := dr.Profile
	mustSeeEveryEffect := !p.Service.MayIgnore() || p.SendsRequests() || p.Expect.WithoutEffect != nil
	injectsFailures := len(p.Faults)+len(p.Load.Bad) > 0 || p.Service.Dependency.Refused() > 0
	if mustSeeEveryEffect || injectsFailures {
		return false
	}
	hadEffectsInReference := dr.EffectPairing.Known().HasEffects // the service does not ignore such a message
	if dr.evidence.watcher.Load().CountUnresolved(hadEffectsInReference) > 0 {
		return false
	}
	last := dr.evidence.watcher.Load().LastHandled() // 0 if no message was handled yet
	return last > 0 && dr.evidence.wiring.Clock.Now()-last >= result.StallTime
}

// discarded counts the unresolved messages, besides the parked ones, that a drain need not wait for: the service may
// discard them, and has handled no message for result.StallTime.
func (dr *drain) discarded(parked map[int64]bool) (n int) {
	ev := dr.evidence
	idleFor := ev.wiring.Clock.Now() - ev.watcher.Load().LastHandled()
	if len(dr.Profile.Load.Bad) == 0 || idleFor < result.StallTime {
		return 0
	}
	for seq := range ev.wiring.Messages.Counts().Offered {
		if !parked[seq] && ev.wiring.Messages.Unresolved(seq) && ev.discards.Allows(seq) {
			n++
		}
	}
	return n
}

// finish runs between the drain and the stop of the service. It first waits for late work, acks, events and writes,
// and then records what can only be read while the service runs.
func (dr *drain) finish(ctx context.Context, facts *lifecycle.Facts) {
	dr.evidence.stoppedAt = dr.evidence.wiring.Clock.Now()
	dr.drainedAt = time.Now()
	dr.awaitLateWork(ctx, facts)
	if dr.Plan.InUse { // the run does not stop such a service
		return
	}
	if dr.evidence.vhost != nil { // count the queues now, because some disappear when the service stops
		polling, cancel := context.WithTimeout(ctx, sut.StepTimeout)
		defer cancel()
		_, _ = dr.evidence.vhost.Poll(polling, 0) // the audit reports an unresponsive broker
		dr.evidence.vhost.Stopping()
	}
	if facts.Drained {
		dr.awaitAcks(ctx)
	}
	dr.evidence.followUps.await(ctx, facts)
	dr.evidence.outcomes.await(ctx, facts)
	dr.awaitQuiet(ctx, facts)

	dr.readHold(ctx) // the broker's ack wait or visibility timeout
	if dr.evidence.work != nil {
		dr.evidence.work.Stopping(ctx, facts, dr.evidence.wiring.Messages.Counts().Offered)
	}
	dr.evidence.readRowSecurity(ctx)
	if dr.evidence.resources != nil {
		dr.evidence.resources.Sample()
	}
	dr.learnIgnoring(facts)
	dr.evidence.followUps.stopping()
	dr.evidence.recorder.Stopping(time.Now(), result.AckGrace)
}

// awaitLateWork waits, up to drain.timeout, for what a job or a relay does after the acks.
func (dr *drain) awaitLateWork(ctx context.Context, facts *lifecycle.Facts) {
	const jobPoll = 250 * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, dr.Profile.Drain.Timeout)
	defer cancel()
	awaitsJob := func() bool {
		return dr.evidence.commits != nil && dr.evidence.commits.AwaitsJob(dr.evidence.wiring.Clock.Now()-facts.OfferedUntil)
	}
	// AwaitsJob also records the time since the load, so it is called even if the drain has timed out.
	for awaitsJob() && facts.Drained && ctx.Err() == nil {
		broker.Wait(ctx, jobPoll)
	}
	dr.evidence.effects.Load().Await(ctx, facts.Drained)
}

// ackPoll is how often the run checks whether a service has settled what it holds.
const ackPoll = 20 * time.Millisecond

// awaitAcks waits until a drained service has settled what it holds.
func (dr *drain) awaitAcks(ctx context.Context) {
	if !dr.evidence.seesWire() { // the acks cannot be seen, so allow a fixed time for them
		broker.Wait(ctx, result.AckGrace)
		return
	}
	hasSettled := func() bool { return !dr.evidence.recorder.Busy(time.Now(), result.AckGrace) }
	broker.Within(ctx, max(result.AckGrace, dr.Profile.Drain.Timeout), ackPoll, hasSettled)
}

// awaitQuiet waits for the writes that follow the acks, if they are to be compared.
func (dr *drain) awaitQuiet(ctx context.Context, facts *lifecycle.Facts) {
	if dr.evidence.commits == nil {
		return
	}
	began := time.Now()
	broker.Within(ctx, dr.Profile.Drain.Timeout, ackPoll, func() bool { return dr.evidence.commits.Quiet(began) || !facts.Drained })
}

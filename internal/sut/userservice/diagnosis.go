package userservice

import (
	"context"
	"slices"
	"strings"
	"time"

	"spillway/internal/broker"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/deliveries"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/diagnosis"
)

// diagnoser is the part that diagnoses defects of a user's service. Its recorder observes the load
// and the wire: the service's AMQP traffic, as seen by the run's proxy.
type diagnoser struct {
	lifecycle.None
	*deliveries.Recorder
	system *System
}

// Report adds what was observed of the service, and a finding for each diagnosed defect.
func (d *diagnoser) Report(facts *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	u := d.system
	d.Missed(u.wireIncomplete())
	res.Service = d.Summary()
	res.Service.Path = u.messagePath()
	u.reportDelays(res.Service, f)
	audit := diagnosis.Audit{
		Exceptions: u.effects.Load().Judgement().Unexplained(facts.Exceptions), Bad: u.wiring.Load().IsBad, Failing: diagnosis.Exceeded(&u.Profile.Expect, &facts.Account, facts.Drain), MaxWithoutEffect: u.Profile.Expect.WithoutEffect,
		Disruptions: diagnosis.Disruptions(u.Profile), HealedAt: d.lastHealedAt(res.Faults), Exits: len(u.service.Exits()), DeadLettering: u.vhost.DeadLettering(),
	}
	events := u.followUps.Load().judged()
	audit.Exceptions = events.Unexplained(audit.Exceptions)
	audit.AwaitsEvent = u.awaitsEvent
	audit.HasCommit = u.commits.HasCommit
	audit.Crashes = u.crashesWithoutFault()
	audit.LossIsLowerBound = u.commits.HasUnnamedType()
	audit.Overdue = u.overdue
	audit.CameLate = u.cameLate()
	audit.LossAllowsForLate = u.Profile.Unchecked()
	logged := u.loggedErrors()
	audit.ValidMessagesErr = len(logged) > 0 && len(u.Profile.Load.Bad) == 0
	audit.BrokenDeadLettering = u.vhost.BrokenDeadLettering()
	audit.ParkingRefused = slices.ContainsFunc(res.Faults, func(f result.Fault) bool {
		return f.Kind == profile.FaultParkingUnavailable && f.Evidence[profile.CounterNotEnqueued] > 0
	})
	audit.DeliveryLimits = u.vhost.DeliveryLimits()
	audit.QueueDeleted = u.Plan.Transient && (audit.Disruptions+audit.Exits > 0 || u.vhost.DroppedWorkQueue())
	compared := u.commits.Diagnoses(facts) // these name the writes, so they replace others with their code
	var others []result.Finding
	d.Read(func(w *diagnosis.Wire) { others = w.Diagnose(audit) })
	others = slices.DeleteFunc(others, func(other result.Finding) bool {
		return slices.ContainsFunc(compared, func(c result.Finding) bool { return c.Code == other.Code })
	})
	hosted := u.diagnoseHosted(facts, &audit, u.timers(res, len(logged) > 0))
	f.Diagnosed(slices.Concat(compared, events.Diagnoses(), u.effects.Load().Judgement().Diagnoses(&facts.Account), hosted, others))
	u.reportExits(res.Service, f)
	if u.Plan.InUse {
		u.warnInUse(&facts.Account, f)
	} else {
		u.countAcks(facts, &res.Messages)
	}
	if u.commitsUnread != "" {
		f.Info(result.CodeCommitsUnread, "%s", u.commitsUnread)
	}
	u.reportRowSecurity(f)
	u.reportFirstMessages(len(logged) > 0, f)
	if isStalled(facts) && facts.Account.Queued > 0 {
		u.quoteLastException(f)
	}
	f.LoggedErrors(logged, u.Profile, facts.Account.Offered, u.suspicion == result.CodeSetupSuspect)
}

// diagnoseHosted returns the diagnoses that need no wire observer, on brokers other than RabbitMQ.
func (u *System) diagnoseHosted(facts *lifecycle.Facts, audit *diagnosis.Audit, timers diagnosis.Timers) []result.Finding {
	p := u.Profile
	if !p.Hosted() {
		return nil
	}
	h := diagnosis.Hosted{
		Broker: p.Broker, Queue: p.Service.Queue, IdleRepeats: u.counted.Load().IdleRepeats(), Timers: timers,
		BrokerFault: slices.ContainsFunc(p.Faults, func(f profile.Fault) bool { return strings.HasPrefix(f.Kind, "broker.") }),
		Stalled:     isStalled(facts),
	}
	return h.Diagnose(audit)
}

// cameLate returns a test for the events that came after a newer one of their order, or nil if each order has one.
// Only a drill that compares writes knows the order of the acks; other runs go by that of the publishes.
func (u *System) cameLate() func(seq int64) bool {
	if !u.Profile.ChecksOrder() {
		return nil
	}
	aggregates := u.Profile.Load.Aggregates
	offered := u.wiring.Messages.Counts().Offered
	precedes := func(a, b int64) bool { return a < b }
	if seen := u.turns.Turns(); seen != nil {
		precedes = func(a, b int64) bool { return seen.Of[a].Settled > 0 && seen.Of[a].Settled < seen.Of[b].Settled }
	}
	return func(seq int64) bool {
		order, version := u.wiring.Load().OrderVersion(seq)
		step := int64(aggregates.Open)
		reach := step * int64(aggregates.Versions)
		for other := max(seq%step, seq-reach); other < min(offered, seq+reach); other += step {
			if theirOrder, theirVersion := u.wiring.Load().OrderVersion(other); theirOrder == order && theirVersion > version && precedes(other, seq) {
				return true
			}
		}
		return false
	}
}

// isStalled reports whether the service had stopped finishing messages at the end, and waited for no timer.
func isStalled(facts *lifecycle.Facts) bool {
	return facts.Drain != nil && facts.Drain.IdleSeconds >= result.StallTime.Seconds() && !facts.Drain.TooShort()
}

// lastHealedAt returns when the last fault ended. faults is complete, because the fault injector reports
// before this part.
func (d *diagnoser) lastHealedAt(faults []result.Fault) time.Time {
	seconds := 0.0
	for _, f := range faults {
		seconds = max(seconds, f.EndSeconds)
	}
	return d.system.wiring.Clock.Start().Add(time.Duration(seconds * float64(time.Second)))
}

// ackPoll is how often the run checks whether a service has settled what it holds.
const ackPoll = 20 * time.Millisecond

// awaitAcks waits until a drained service has settled what it holds.
func (u *System) awaitAcks(ctx context.Context) {
	if !u.seesWire() {
		broker.Wait(ctx, result.AckGrace)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, max(result.AckGrace, u.Profile.Drain.Timeout))
	defer cancel()
	for ctx.Err() == nil && u.recorder.Busy(time.Now(), result.AckGrace) {
		broker.Wait(ctx, ackPoll)
	}
}

// countAcks counts the applied messages that the broker requeued when the run stopped the service.
func (u *System) countAcks(facts *lifecycle.Facts, m *result.Messages) {
	if u.unchecked() { // the count is then unknown, not 0
		return
	}
	acks := validate.Acks{Account: &facts.Account, Drain: facts.Drain}
	seesWire := u.seesWire()
	u.recorder.Read(func(w *diagnosis.Wire) {
		acks.TimedOut = w.TimedOut(facts.Exceptions)
		if seesWire {
			acks.HeldIdle = new(w.NeverAcked(facts.Exceptions))
		}
	})
	acks.Count(u.Profile, m)
}

// crashesWithoutFault counts the exits that were not clean. To exit is a sound response to a fault.
func (u *System) crashesWithoutFault() (n int) {
	for _, exit := range u.service.Exits() {
		if len(u.Profile.Faults) == 0 && !exit.IsClean() {
			n++
		}
	}
	return n
}

// reportExits records each exit of a process that no fault caused.
func (u *System) reportExits(service *result.UserService, f *validate.Findings) {
	for _, exit := range u.service.Exits() {
		service.Exits = append(service.Exits, exit.ServiceExit)
		f.Warn(result.CodeServiceEnded, "%s", exit.Description)
	}
}

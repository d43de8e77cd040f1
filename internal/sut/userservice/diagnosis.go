package userservice

import (
	"slices"
	"strings"
	"time"

	"spillway/internal/lifecycle"
	"spillway/internal/observe/deliveries"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/sut"
	"spillway/internal/validate"
	"spillway/internal/validate/diagnosis"
)

// diagnoser is the part that diagnoses defects of a user's service. Its recorder observes the load
// and the wire: the service's AMQP traffic, as seen by the run's proxy.
type diagnoser struct {
	lifecycle.None
	*sut.Env
	*deliveries.Recorder
	service  *service
	evidence *evidence
	audit    *audit
}

// Report adds what was observed of the service, and a finding for each diagnosed defect.
func (d *diagnoser) Report(facts *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	d.Missed(d.evidence.wireIncomplete())
	res.Service = d.Summary()
	res.Service.Path = d.evidence.messagePath()
	d.reportDelays(res.Service, f)
	audit := diagnosis.Audit{
		Exceptions: d.evidence.effects.Load().Judgement().Unexplained(facts.Exceptions), Bad: d.evidence.wiring.Load().IsBad, Failing: diagnosis.Exceeded(&d.Profile.Expect, &facts.Account, facts.Drain), MaxWithoutEffect: d.Profile.Expect.WithoutEffect,
		Disruptions: diagnosis.Disruptions(d.Profile), HealedAt: d.lastHealedAt(res.Faults), Exits: len(d.service.processes.Exits()), DeadLettering: d.evidence.vhost.DeadLettering(),
	}
	events := d.evidence.followUps.judged()
	audit.Exceptions = events.Unexplained(audit.Exceptions)
	audit.AwaitsEvent = d.evidence.awaitsEvent
	audit.HasCommit = d.evidence.commits.HasCommit
	audit.Crashes = d.service.crashesWithoutFault()
	audit.LossIsLowerBound = d.evidence.commits.HasUnnamedType()
	audit.Overdue = d.audit.overdue
	audit.CameLate = d.evidence.cameLate()
	audit.LossAllowsForLate = d.Profile.Unchecked()
	logged := d.service.logs.loggedErrors()
	audit.ValidMessagesErr = len(logged) > 0 && len(d.Profile.Load.Bad) == 0
	audit.BrokenDeadLettering = d.evidence.vhost.BrokenDeadLettering()
	audit.ParkingRefused = slices.ContainsFunc(res.Faults, func(f result.Fault) bool {
		return f.Kind == profile.FaultParkingUnavailable && f.Evidence[profile.CounterNotEnqueued] > 0
	})
	audit.DeliveryLimits = d.evidence.vhost.DeliveryLimits()
	audit.QueueDeleted = d.Plan.Transient && (audit.Disruptions+audit.Exits > 0 || d.evidence.vhost.DroppedWorkQueue())
	compared := d.evidence.commits.Diagnoses(facts) // these name the writes, so they replace others with their code
	var others []result.Finding
	d.Read(func(w *diagnosis.Wire) { others = w.Diagnose(audit) })
	others = slices.DeleteFunc(others, func(other result.Finding) bool {
		return slices.ContainsFunc(compared, func(c result.Finding) bool { return c.Code == other.Code })
	})
	hosted := d.diagnoseHosted(facts, &audit, d.timers(res, len(logged) > 0))
	f.Diagnosed(slices.Concat(compared, events.Diagnoses(), d.evidence.effects.Load().Judgement().Diagnoses(&facts.Account), hosted, others))
	d.service.reportExits(res.Service, f)
	if d.Plan.InUse {
		d.evidence.shared.warnInUse(&facts.Account, f)
	} else {
		d.countAcks(facts, &res.Messages)
	}
	if d.evidence.commitsUnread != "" {
		f.Info(result.CodeCommitsUnread, "%s", d.evidence.commitsUnread)
	}
	d.reportRowSecurity(f)
	d.reportFirstMessages(len(logged) > 0, f)
	if isStalled(facts) && facts.Account.Queued > 0 {
		d.service.logs.quoteLastException(f)
	}
	f.LoggedErrors(logged, d.Profile, facts.Account.Offered, d.audit.suspicion == result.CodeSetupSuspect)
}

// diagnoseHosted returns the diagnoses that need no wire observer, on brokers other than RabbitMQ.
func (d *diagnoser) diagnoseHosted(facts *lifecycle.Facts, audit *diagnosis.Audit, timers diagnosis.Timers) []result.Finding {
	p := d.Profile
	if !p.Hosted() {
		return nil
	}
	h := diagnosis.Hosted{
		Broker: p.Broker, Queue: p.Service.Queue, IdleRepeats: d.evidence.counted.Load().IdleRepeats(), Timers: timers,
		BrokerFault: slices.ContainsFunc(p.Faults, func(f profile.Fault) bool { return strings.HasPrefix(f.Kind, "broker.") }),
		Stalled:     isStalled(facts),
	}
	return h.Diagnose(audit)
}

// cameLate returns a test for the events that came after a newer one of their order, or nil if each order has one.
// Only a drill that compares writes knows the order of the acks; other runs go by that of the publishes.
func (ev *evidence) cameLate() func(seq int64) bool {
	if !ev.Profile.ChecksOrder() {
		return nil
	}
	aggregates := ev.Profile.Load.Aggregates
	offered := ev.wiring.Messages.Counts().Offered
	precedes := func(a, b int64) bool { return a < b }
	if seen := ev.turns.Turns(); seen != nil {
		precedes = func(a, b int64) bool { return seen.Of[a].Settled > 0 && seen.Of[a].Settled < seen.Of[b].Settled }
	}
	return func(seq int64) bool {
		order, version := ev.wiring.Load().OrderVersion(seq)
		step := int64(aggregates.Open)
		reach := step * int64(aggregates.Versions)
		for other := max(seq%step, seq-reach); other < min(offered, seq+reach); other += step {
			if theirOrder, theirVersion := ev.wiring.Load().OrderVersion(other); theirOrder == order && theirVersion > version && precedes(other, seq) {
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
	return d.evidence.wiring.Clock.Start().Add(time.Duration(seconds * float64(time.Second)))
}

// countAcks counts the applied messages that the broker requeued when the run stopped the service.
func (d *diagnoser) countAcks(facts *lifecycle.Facts, m *result.Messages) {
	if d.evidence.unchecked() { // the count is then unknown, not 0
		return
	}
	acks := validate.Acks{Account: &facts.Account, Drain: facts.Drain}
	seesWire := d.evidence.seesWire()
	d.evidence.recorder.Read(func(w *diagnosis.Wire) {
		acks.TimedOut = w.TimedOut(facts.Exceptions)
		if seesWire {
			acks.HeldIdle = new(w.NeverAcked(facts.Exceptions))
		}
	})
	acks.Count(d.Profile, m)
}

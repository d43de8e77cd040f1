package userservice

import (
	"slices"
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
	d.evidence.warnIgnoredSettings(f)
	d.reportDelays(res.Service, f)
	logged := d.service.logs.loggedErrors()
	f.Diagnosed(d.diagnose(facts, res, len(logged) > 0))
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
	f.LoggedErrors(logged, d.Profile, facts.Account.Offered, d.audit.noEffectCode == result.CodeSetupSuspect)
}

// diagnose collects the diagnoses of all observers. logsErrors means that the service or its
// database has logged an error.
func (d *diagnoser) diagnose(facts *lifecycle.Facts, res *result.Result, logsErrors bool) []result.Finding {
	ev := d.evidence
	audited := d.summarizeAudit(facts, res.Faults, logsErrors)
	ofWrites := ev.commits.Diagnoses(facts) // these name the writes, so they replace wire diagnoses of the same code
	var ofWire []result.Finding
	d.Read(func(w *diagnosis.Wire) { ofWire = w.Diagnose(audited) })
	ofWire = slices.DeleteFunc(ofWire, func(other result.Finding) bool {
		return slices.ContainsFunc(ofWrites, func(c result.Finding) bool { return c.Code == other.Code })
	})
	hosted := d.diagnoseHosted(facts, &audited, d.timers(res, logsErrors))
	return slices.Concat(ofWrites, ev.followUps.judged().Diagnoses(), ev.effects.Load().Judgement().Diagnoses(&facts.Account), hosted, ofWire)
}

func (d *diagnoser) summarizeAudit(facts *lifecycle.Facts, faults []result.Fault, logsErrors bool) diagnosis.Audit {
	ev := d.evidence
	p := d.Profile
	unexplained := ev.effects.Load().Judgement().Unexplained(facts.Exceptions)
	a := diagnosis.Audit{
		Exceptions:          ev.followUps.judged().Unexplained(unexplained),
		Bad:                 ev.wiring.Load().IsBad,
		Failing:             diagnosis.Exceeded(facts.Expect, &facts.Account, facts.Drain),
		MaxWithoutEffect:    p.Expect.WithoutEffect,
		Disruptions:         diagnosis.Disruptions(p),
		HealedAt:            d.lastHealedAt(faults),
		Exits:               len(d.service.processes.Exits()),
		Crashes:             d.service.crashesWithoutFault(),
		AwaitsEvent:         ev.awaitsEvent,
		HasCommit:           ev.commits.HasCommit,
		LossIsLowerBound:    ev.commits.HasUnnamedType(),
		Overdue:             d.audit.overdue,
		Discarded:           d.audit.discarded,
		CameLate:            ev.cameLate(),
		LossAllowsForLate:   p.Unchecked(),
		ValidMessagesErr:    logsErrors && len(p.Load.Bad) == 0,
		Celery:              p.Message.IsCeleryTask(),
		Drops:               facts.Account.Drops,
		DeadLettering:       ev.vhost.DeadLettering(),
		BrokenDeadLettering: ev.vhost.BrokenDeadLettering(),
		DeliveryLimits:      ev.vhost.DeliveryLimits(),
	}
	a.ParkingRefused = slices.ContainsFunc(faults, func(f result.Fault) bool {
		return f.Kind == profile.FaultParkingUnavailable && f.Evidence[profile.CounterNotEnqueued] > 0
	})
	if d.Plan.Transient {
		a.QueueDeleted = a.Disruptions+a.Exits > 0 || ev.vhost.DroppedWorkQueue()
	}
	return a
}

// diagnoseHosted returns the diagnoses that need no wire observer, on brokers other than RabbitMQ.
func (d *diagnoser) diagnoseHosted(facts *lifecycle.Facts, audit *diagnosis.Audit, timers diagnosis.Timers) []result.Finding {
	p := d.Profile
	if !p.Hosted() {
		return nil
	}
	h := diagnosis.Hosted{
		Broker: p.Broker, Queue: p.Service.Queue, IdleRepeats: d.evidence.counted.Load().IdleRepeats(), Timers: timers,
		BrokerFault: hasBrokerFault(p),
		Stalled:     isStalled(facts),
	}
	return h.Diagnose(audit)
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

package userservice

import (
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/result"
)

// This file says where the runs do not support the model of a service's retries.

const stateRetries = "state them with --set '" + tiersKey + "=[30s, 5m]' --set " + attemptsKey + "=N"

// whyRetriesAreUnknown says what the runs do not show of the service's retries.
func whyRetriesAreUnknown(m *Model) string {
	switch r := &m.retries; {
	case m.attempts.success == 0:
		return "no run timed the service's attempts, which takes a run of this release with the wire observer, and its commits or service.done"
	case r.mostSeen > 0:
		return "the retries show no delays, since they waited in the service's process or behind a backlog; lower load.rate, or, if they wait at the broker, " + stateRetries
	default:
		return "no run shows the service's retry delays; run an outage, or " + stateRetries
	}
}

// compareWithOutageRuns predicts each run that had one outage. It describes the first that the
// model does not explain, or returns "".
func (a *Answer) compareWithOutageRuns() (difference string, err error) {
	m := a.model
	outages := slices.DeleteFunc(slices.Clone(m.runs), func(t plan.Throughput) bool { return outageOf(t.Run) == "" || isPartlyShortened(t.Result) })
	if len(outages) == 0 {
		a.Certainty.AddCaveat("no run had an outage, so the plan assumes that the service retries each failed message through the broker")
	}
	for _, t := range outages {
		retries := passedRetries(t.Profile).or(m.retries.shown).or(m.outage.retries)
		s := m.scenarioOfRun(t.Run, retries)
		if refused := t.Profile.Service.Dependency.Refused(); refused != m.profile.Service.Dependency.Refused() {
			s.FailShare = refused
		}
		r, err := predictRealRun(m, s)
		if err != nil {
			return "", err
		}
		if difference = r.differenceFrom(t.Result); difference != "" {
			return fmt.Sprintf("with %s, the simulation does not explain run %s: %s", retries, t.Result.Run.ID, difference), nil
		}
	}
	return "", nil
}

// isPartlyShortened reports whether a run's delays stand neither for production times nor for themselves.
func isPartlyShortened(r *result.Result) bool {
	if r.Service == nil || r.Service.Shortened == nil {
		return false
	}
	s := r.Service.Shortened
	return s.Incomplete != "" && (len(s.Queues) > 0 || s.Expirations > 0)
}

// outageBlur is how many seconds shorter or longer an outage may be for a service, whose
// connections end and return at other times.
const outageBlur = 1.0

// predictRealRun returns a range that also covers outageBlur, and bad luck with the failures.
func predictRealRun(m *Model, s Scenario) (Range, error) {
	const moreFailures = 3
	lucky := s
	lucky.Outage.For = max(s.Outage.For/2, s.Outage.For-outageBlur)
	unlucky := s
	unlucky.Outage.For += outageBlur
	unlucky.FailShare = min(1, moreFailures*s.FailShare)
	r, err := PredictRange(m, s)
	if err == nil {
		err = r.cover(m, lucky, unlucky)
	}
	return r, err
}

// differenceFrom describes a run's oldest age or parked messages if they are clearly outside the
// range, or returns "".
func (r *Range) differenceFrom(run *result.Result) string {
	outside := func(x float64, least, greatest *float64, noise float64) bool {
		isComplete := run.Messages.QueuedAtEnd == 0 // otherwise x may have grown further
		return isComplete && x < (1-plan.PredictionTolerance)**least-noise || x > (1+plan.PredictionTolerance)**greatest+noise
	}
	if parked := plan.ParkedValid(run); outside(float64(parked), r.Least.Parked, r.Greatest.Parked, r.Median.Scenario.Peak*outageBlur/10+1) {
		return fmt.Sprintf("it parked %s messages, not %s", format.Count(parked), format.Count(*r.Median.Parked))
	}
	if age := plan.NumberAt(run, plan.OldestPath); age != nil && outside(*age, r.Least.OldestAgeMaxSeconds, r.Greatest.OldestAgeMaxSeconds, outageBlur) {
		return fmt.Sprintf("its oldest age was %s, not %s", result.DurationText(*age), result.DurationText(*r.Median.OldestAgeMaxSeconds))
	}
	return ""
}

// doubtWithoutOutage returns why the model may not describe attempts that fail by chance, or "".
func doubtWithoutOutage(m *Model, req *plan.Request) string {
	switch {
	case m.attempts.failShare == 0:
		return ""
	case m.outage.behaviour != returnsAfterDelays && m.retriesAtBroker():
		return format.Share(m.attempts.failShare) + " of the attempts fail, and no run shows the delays of their retries; " + stateRetries
	case req.LimitsParked() && m.retries.current.Attempts == 0:
		return "no run shows how many attempts a message has; " + stateRetries
	default:
		return ""
	}
}

// doubtUnseenDelays adds a doubt if a message of the chosen scenario may have a retry whose delay no run has shown.
func (a *Answer) doubtUnseenDelays() {
	r := &a.model.retries
	s := a.model.withBadLuck(a.chosen.Scenario)
	if !r.delaysAreMeasured || len(r.current.Delays) == 0 || r.mostSeen >= len(r.current.Delays)+plateau-1 {
		return
	}
	retries := 0
	if s.Outage.For > 0 {
		retries = s.Retries.failuresIn(seconds(s.Outage.For))
	}
	for unlucky := s.Traffic.Messages() * s.FailShare; unlucky >= badLuck && retries < s.Retries.Attempts; unlucky *= s.FailShare {
		retries++
	}
	if retries = min(retries, s.Retries.Attempts-1); retries > r.mostSeen {
		a.addLastingDoubt(fmt.Sprintf("a message may have %d retries, and the runs show the delays of only %d; %s", retries, r.mostSeen, stateRetries))
	}
}

// assessDelays returns why the delays and attempts may not describe a fleet's outage, or "".
func (a *Answer) assessDelays() (doubt string, err error) {
	m := a.model
	r := m.outage.retries
	if failures := r.failuresIn(a.req.Outage); m.retries.current.Attempts == 0 && failures > m.retries.mostSeen {
		return fmt.Sprintf("the outage takes %d retries, and no message had more than %d in a run; state the attempts with --set %s=N, or %d if it never gives up",
			failures, m.retries.mostSeen, attemptsKey, plan.MaxAttempts), nil
	}
	if len(r.Delays) > 0 {
		a.assume("In the outage, the service retries through the broker, with delays of %s.", plan.DelayNames(r.Delays))
	}
	if m.attempts.success == 0 {
		return "no run timed the service's attempts", nil
	}
	return a.compareWithOutageRuns()
}

// assessOutageRun returns why the run of a service without delays at the broker may not describe a
// fleet's outage, or "". If that run parked messages, the plan is missed.
func (a *Answer) assessOutageRun() (doubt string) {
	o := &a.model.outage
	id := o.run.Result.Run.ID
	length := plan.RoundText(math.Round(o.runSeconds))
	switch n := plan.ParkedValid(o.run.Result); {
	case n > 0 && o.runSeconds > (1+plan.MinMargin)*a.req.Outage.Seconds()+outageBlur:
		return fmt.Sprintf("run %s parked %s valid messages in an outage of %s, and no run shows a shorter one", id, format.Count(n), length)
	case n > 0:
		a.Misses = []string{fmt.Sprintf("an outage of only %s parked %s valid messages in run %s; give them more attempts, or longer delays", length, format.Count(n), id)}
		return ""
	case leftToBroker(*o.run):
		return "the runs do not show the service's retry delays; " + stateRetries
	case !recovered(*o.run):
		return fmt.Sprintf("the service did not recover from an outage of %s within run %s", length, id)
	}
	does := "keeps its messages in order"
	if o.behaviour == returnsAtOnce {
		does = "publishes its messages again at once"
	}
	a.assume("In the outage, the service %s, gives none up, and continues within %s after it. A run shows that for an outage of %s only.",
		does, result.DurationText(max(1, o.resumeSeconds)), length)
	if (1+plan.MinMargin)*o.runSeconds >= a.req.Outage.Seconds() {
		return ""
	}
	a.assessHeldDeliveries()
	a.Certainty.AddCaveat("the longest outage in a run was %s, too short to show every timeout or backoff", length)
	switch asked := plan.RoundText(a.req.Outage.Seconds()); {
	case o.backsOff():
		return fmt.Sprintf("the service backs off in its own process, and no run shows how long it waits in an outage of %s; "+
			"add a run with that outage, or state its delays with --set '%s=[1s, 2s, 4s]' --set %s=N", asked, tiersKey, attemptsKey)
	case a.req.LimitsParked():
		return "no run shows whether the service gives up on a message in an outage of " + asked
	default:
		return ""
	}
}

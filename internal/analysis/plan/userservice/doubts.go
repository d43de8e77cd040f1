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
	case len(r.current.Delays) == 0 && r.mostSeen > 0:
		return "the retries show no delays, since they waited in the service's process or behind a backlog; lower load.rate, or, if they wait at the broker, " + stateRetries
	case len(r.current.Delays) == 0:
		return "no run shows the service's retry delays; run an outage, or " + stateRetries
	default:
		return fmt.Sprintf("no run used up a message's attempts, of which there are at least %d; run a longer outage, or state them with --set %s=N", r.mostSeen+1, attemptsKey)
	}
}

// compareWithOutageRuns predicts each run that had one outage. It describes the first that the
// model does not explain, or returns "".
func (a *Answer) compareWithOutageRuns() (difference string, err error) {
	m := a.model
	outages := slices.DeleteFunc(slices.Clone(m.runs), func(t plan.Throughput) bool { return outageOf(t.Run) == "" })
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

// outageBlur is how many seconds shorter or longer an outage may be for a service, whose
// connections end and return at other times.
const outageBlur = 1.0

// predictRealRun returns a range that also covers outageBlur, and bad luck with the failures.
func predictRealRun(m *Model, s Scenario) (Range, error) {
	const badLuck = 3
	lucky := s
	lucky.Outage.For = max(s.Outage.For/2, s.Outage.For-outageBlur)
	unlucky := s
	unlucky.Outage.For += outageBlur
	unlucky.FailShare = min(1, badLuck*s.FailShare)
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
		return x < (1-plan.PredictionTolerance)**least-noise || x > (1+plan.PredictionTolerance)**greatest+noise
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
	case m.outage.behaviour != returnsAfterDelays && slices.ContainsFunc(m.runs, func(t plan.Throughput) bool { return leftToBroker(t.Run) }):
		return format.Share(m.attempts.failShare) + " of the attempts fail, and no run shows the delays of their retries; " + stateRetries
	case req.LimitsParked() && m.retries.current.Attempts == 0:
		return "no run shows how many attempts a message has; " + stateRetries
	default:
		return ""
	}
}

// assessDelays returns why the delays and attempts may not describe a fleet's outage, or "".
func (a *Answer) assessDelays() (doubt string, err error) {
	m := a.model
	r := m.outage.retries
	if failures := r.failuresIn(a.req.Outage); m.retries.current.Attempts == 0 && failures > m.retries.mostSeen {
		return fmt.Sprintf("the outage takes %d retries, and no message had more than %d in a run; state the attempts with --set %s=N",
			failures, m.retries.mostSeen, attemptsKey), nil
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
	a.Certainty.AddCaveat("the longest outage in a run was %s, and a timeout or a growing backoff in the service may matter only in a longer one", length)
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

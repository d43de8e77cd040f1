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

const stateRetriesAdvice = "state them with --set '" + tiersKey + "=[30s, 5m]' --set " + attemptsKey + "=N"

// whyRetriesAreUnknown says what the runs do not show of the service's retries.
func whyRetriesAreUnknown(m *Model) string {
	switch r := &m.retries; {
	case !m.attempts.wereTimed():
		return "no run timed the service's attempts, which takes a run of this release with the wire observer, and its commits or service.done"
	case r.maxRetriesSeen > 0:
		return "the retries show no delays, since they waited in the service's process or behind a backlog; " +
			"lower load.rate, or, if they wait at the broker, " + stateRetriesAdvice
	default:
		return "no run shows the service's retry delays; run an outage, or " + stateRetriesAdvice
	}
}

// compareWithOutageRuns predicts each run that had one outage. It describes the first that the
// model does not explain, or returns "".
func (a *Answer) compareWithOutageRuns() (difference string, err error) {
	m := a.model
	outages := slices.DeleteFunc(slices.Clone(m.runs), func(run plan.Throughput) bool { return outageOf(run.Run) == "" })
	lacking := "an outage"
	if len(outages) > 0 {
		lacking = "an outage in production time"
	}

	outages = slices.DeleteFunc(outages, func(run plan.Throughput) bool { return isPartlyShortened(run.Result) })
	if len(outages) == 0 {
		a.Certainty.AddCaveat("no run had %s, so the plan assumes that the service retries each failed message through the broker", lacking)
	}

	for _, run := range outages {
		// The run had the settings that its profile passed to the service, or else the observed or the current ones.
		retries := passedRetries(run.Profile).WithDefaults(m.retries.observed).WithDefaults(m.outage.retries)
		scenario := m.scenarioOfRun(run.Run, retries)
		if refused := run.Profile.Service.Dependency.Refused(); refused != m.profile.Service.Dependency.Refused() {
			scenario.FailShare = refused // this run's dependency was set to fail another share of its calls
		}

		predicted, err := predictRealRun(m, scenario)
		if err != nil {
			return "", err
		}
		if difference = predicted.differenceFrom(run.Result); difference != "" {
			return fmt.Sprintf("with %s, the simulation does not explain run %s: %s", retries, run.Result.Run.ID, difference), nil
		}
	}

	return "", nil
}

// isPartlyShortened reports whether a run shortened some of the service's delays, but not all. No
// single time scale describes such a run.
func isPartlyShortened(r *result.Result) bool {
	if r.Service == nil || r.Service.Shortened == nil {
		return false
	}
	s := r.Service.Shortened
	shortenedSome := len(s.Queues) > 0 || s.Expirations > 0
	return shortenedSome && s.Incomplete != ""
}

// outageSlackSeconds is how much shorter or longer an outage may be from the service's point of
// view. Its connections do not break and return at exactly the times of the fault.
const outageSlackSeconds = 1.0

// predictRealRun returns the range within which a real run of a scenario should fall. It is wider
// than that of PredictRange: it also covers outageSlackSeconds, and three times as many failed
// attempts.
func predictRealRun(m *Model, s Scenario) (Range, error) {
	const moreFailures = 3
	best := s
	best.Outage.For = max(s.Outage.For/2, s.Outage.For-outageSlackSeconds)
	worst := s
	worst.Outage.For += outageSlackSeconds
	worst.FailShare = min(1, moreFailures*s.FailShare)

	r, err := PredictRange(m, s)
	if err == nil {
		err = r.widenTo(m, best, worst)
	}
	return r, err
}

// differenceFrom describes a run's oldest age or parked messages if they are clearly outside the
// range, or returns "".
func (r *Range) differenceFrom(run *result.Result) string {
	outside := func(x float64, least, greatest *float64, noise float64) bool {
		isComplete := run.Messages.QueuedAtEnd == 0 // otherwise x may have grown further
		tooLow := isComplete && x < *least*(1-plan.PredictionTolerance)-noise
		tooHigh := x > *greatest*(1+plan.PredictionTolerance)+noise
		return tooLow || tooHigh
	}

	// The parked count may be off by one message, plus a tenth of those that arrive within the outage's slack.
	parkedNoise := r.Median.Scenario.Peak*outageSlackSeconds/10 + 1
	if parked := plan.ParkedValid(run); outside(float64(parked), r.Least.Parked, r.Greatest.Parked, parkedNoise) {
		return fmt.Sprintf("it parked %s messages, not %s", format.Count(parked), format.Count(*r.Median.Parked))
	}

	age := plan.NumberAt(run, plan.OldestPath)
	if age != nil && outside(*age, r.Least.OldestAgeMaxSeconds, r.Greatest.OldestAgeMaxSeconds, outageSlackSeconds) {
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
		return format.Share(m.attempts.failShare) + " of the attempts fail, and no run shows the delays of their retries; " + stateRetriesAdvice
	case req.LimitsParked() && m.retries.attemptsAreUnknown():
		return "no run shows how many attempts a message has; " + stateRetriesAdvice
	default:
		return ""
	}
}

// doubtUnseenDelays adds a doubt if a message of the chosen scenario may have a retry whose delay
// no run has shown.
func (a *Answer) doubtUnseenDelays() {
	model := &a.model.retries
	scenario := a.model.worstCaseOf(a.chosenPrediction.Scenario)

	// Delays lists its last value once: with [1s 5s] and 4 retries seen, the runs have shown 5s three times.
	timesLastDelaySeen := model.maxRetriesSeen - len(model.current.Delays) + 1
	delaysStoppedGrowing := timesLastDelaySeen >= plateauLength
	if !model.hasDelaysFromRuns() || delaysStoppedGrowing {
		return
	}

	if retries := mostRetriesIn(scenario); retries > model.maxRetriesSeen {
		a.addLastingDoubt(fmt.Sprintf("a message may have %d retries, and the runs show the delays of only %d; %s",
			retries, model.maxRetriesSeen, stateRetriesAdvice))
	}
}

// mostRetriesIn returns the retries of the unluckiest message: those that the outage causes, and then chance failures
// in a row. If 1 % of 5,000 messages fail, 50 fail once, 0.5 twice and 0.005 three times. The last is below
// plan.BadLuck, so chance adds two retries.
func mostRetriesIn(scenario Scenario) (retries int) {
	if scenario.Outage.For > 0 {
		retries = scenario.Retries.FailuresIn(seconds(scenario.Outage.For))
	}
	failing := scenario.Traffic.Messages() * scenario.FailShare
	for failing >= plan.BadLuck && retries < scenario.Retries.Attempts {
		retries++
		failing *= scenario.FailShare
	}
	return min(retries, scenario.Retries.Attempts-1)
}

// assessDelays checks the model of a service with retry delays against the outage of a fleet plan.
// It returns why the model may be wrong, or "".
func (a *Answer) assessDelays() (doubt string, err error) {
	m := a.model
	retries := m.outage.retries
	if failures := retries.FailuresIn(a.req.Outage); m.retries.attemptsAreUnknown() && failures > m.retries.maxRetriesSeen {
		return fmt.Sprintf("the outage takes %d retries, and no message had more than %d in a run; "+
			"state the attempts with --set %s=N, or %d if it never gives up",
			failures, m.retries.maxRetriesSeen, attemptsKey, plan.MaxAttempts), nil
	}

	if len(retries.Delays) > 0 {
		a.Fleet.AddAssumption("In the outage, the service retries through the broker, with delays of %s.", plan.DelayNames(retries.Delays))
	}

	if !m.attempts.wereTimed() {
		return "no run timed the service's attempts", nil
	}
	return a.compareWithOutageRuns()
}

// assessOutageRun checks whether the run with the longest outage shows what a service without retry
// delays does in the requested outage. It returns why it may not, or "". The plan is missed if that
// run parked valid messages, unless its outage was clearly longer than the requested one.
func (a *Answer) assessOutageRun() (doubt string) {
	outage := &a.model.outage
	id := outage.run.Result.Run.ID
	length := format.RoundDuration(math.Round(outage.runSeconds))
	wasClearlyLonger := outage.runSeconds > (1+plan.MinMargin)*a.req.Outage.Seconds()+outageSlackSeconds
	switch parked := plan.ParkedValid(outage.run.Result); {
	case parked > 0 && wasClearlyLonger:
		return fmt.Sprintf("run %s parked %s valid messages in an outage of %s, and no run shows a shorter one", id, format.Count(parked), length)
	case parked > 0:
		a.Misses = []string{fmt.Sprintf("an outage of only %s parked %s valid messages in run %s; give them more attempts, or longer delays",
			length, format.Count(parked), id)}
		return ""
	case retriesWaitedAtBroker(*outage.run):
		return "the runs do not show the service's retry delays; " + stateRetriesAdvice
	case !recoveredFromOutage(*outage.run):
		return fmt.Sprintf("the service did not recover from an outage of %s within run %s", length, id)
	}

	behaviour := "keeps its messages in order"
	if outage.behaviour == returnsAtOnce {
		behaviour = "publishes its messages again at once"
	}
	a.Fleet.AddAssumption("In the outage, the service %s, gives none up, and continues within %s after it. A run shows that for an outage of %s only.",
		behaviour, result.DurationText(max(1, outage.resumeSeconds)), length)

	if wasLongEnough := (1+plan.MinMargin)*outage.runSeconds >= a.req.Outage.Seconds(); wasLongEnough {
		return ""
	}

	a.assessHeldDeliveries()
	a.Certainty.AddCaveat("the longest outage in a run was %s, too short to show every timeout or backoff", length)

	switch asked := format.RoundDuration(a.req.Outage.Seconds()); {
	case outage.backsOff():
		return fmt.Sprintf("the service backs off in its own process, and no run shows how long it waits in an outage of %s; "+
			"add a run with that outage, or state its delays with --set '%s=[1s, 2s, 4s]' --set %s=N", asked, tiersKey, attemptsKey)
	case a.req.LimitsParked():
		return "no run shows whether the service gives up on a message in an outage of " + asked
	default:
		return ""
	}
}

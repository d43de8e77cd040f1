package userservice

import (
	"fmt"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/model"
	"spillway/internal/model/servicemodel"
	"spillway/internal/result"
)

// This file says where the runs do not support the model of a service's retries.

const stateRetriesAdvice = "state them with --set '" + model.TiersKey + "=[30s, 5m]' --set " + model.AttemptsKey + "=N"

// whyRetriesAreUnknown says what the runs do not show of the service's retries.
func whyRetriesAreUnknown(m *servicemodel.Model) string {
	switch r := &m.Retries; {
	case !m.Attempts.WereTimed():
		return "no run timed the service's attempts, which takes a run of this release with the wire observer, and its commits or service.done"
	case r.MaxRetriesSeen > 0:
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
	outages := slices.DeleteFunc(slices.Clone(m.Runs), func(run model.Throughput) bool { return servicemodel.OutageOf(run.Run) == "" })
	lacking := "an outage"
	if len(outages) > 0 {
		lacking = "an outage in production time"
	}

	outages = slices.DeleteFunc(outages, func(run model.Throughput) bool { return servicemodel.IsPartlyShortened(run.Result) })
	if len(outages) == 0 {
		a.Certainty.AddCaveat("no run had %s, so the plan assumes that the service retries each failed message through the broker", lacking)
	}

	for _, run := range outages {
		// The run had the settings that its profile passed to the service, or else the observed or the current ones.
		retries := servicemodel.PassedRetries(run.Profile).WithDefaults(m.Retries.Observed).WithDefaults(m.Outage.Retries)
		episode := m.EpisodeOfRun(run.Run, retries)
		if refused := run.Profile.Service.Dependency.Refused(); refused != m.Profile.Service.Dependency.Refused() {
			episode.FailShare = refused // this run's dependency was set to fail another share of its calls
		}

		predicted, err := servicemodel.PredictRealRun(m, episode)
		if err != nil {
			return "", err
		}
		if difference = differenceFrom(&predicted, run.Result); difference != "" {
			return fmt.Sprintf("with %s, the simulation does not explain run %s: %s", retries, run.Result.Run.ID, difference), nil
		}
	}

	return "", nil
}

// differenceFrom describes a run's oldest age or parked messages if they are clearly outside the
// range, or returns "".
func differenceFrom(r *servicemodel.Range, run *result.Result) string {
	outside := func(x float64, least, greatest *float64, noise float64) bool {
		isComplete := run.Messages.QueuedAtEnd == 0 // otherwise x may have grown further
		tooLow := isComplete && x < *least*(1-model.PredictionTolerance)-noise
		tooHigh := x > *greatest*(1+model.PredictionTolerance)+noise
		return tooLow || tooHigh
	}

	// The parked count may be off by one message, plus a tenth of those that arrive within the outage's slack.
	parkedNoise := r.Median.Episode.Peak*servicemodel.OutageSlackSeconds/10 + 1
	if parked := model.ParkedValid(run); outside(float64(parked), r.Least.Parked, r.Greatest.Parked, parkedNoise) {
		return fmt.Sprintf("it parked %s messages, not %s", format.Count(parked), format.Count(*r.Median.Parked))
	}

	age := model.NumberAt(run, model.OldestPath)
	if age != nil && outside(*age, r.Least.OldestAgeMaxSeconds, r.Greatest.OldestAgeMaxSeconds, servicemodel.OutageSlackSeconds) {
		return fmt.Sprintf("its oldest age was %s, not %s", result.DurationText(*age), result.DurationText(*r.Median.OldestAgeMaxSeconds))
	}
	return ""
}

// doubtWithoutOutage returns why the model may not describe attempts that fail by chance, or "".
func doubtWithoutOutage(m *servicemodel.Model, req *model.Scenario) string {
	switch {
	case m.Attempts.FailShare == 0:
		return ""
	case m.Outage.Behaviour != servicemodel.ReturnsAfterDelays && m.RetriesAtBroker():
		return format.Share(m.Attempts.FailShare) + " of the attempts fail, and no run shows the delays of their retries; " + stateRetriesAdvice
	case req.LimitsParked() && m.Retries.AttemptsAreUnknown():
		return "no run shows how many attempts a message has; " + stateRetriesAdvice
	default:
		return ""
	}
}

// doubtUnseenDelays adds a doubt if a message of the chosen episode may have a retry whose delay
// no run has shown.
func (a *Answer) doubtUnseenDelays() {
	seen := &a.model.Retries
	episode := a.model.WorstCaseOf(a.chosenPrediction.Episode)

	// Delays lists its last value once: with [1s 5s] and 4 retries seen, the runs have shown 5s three times.
	timesLastDelaySeen := seen.MaxRetriesSeen - len(seen.Current.Delays) + 1
	delaysStoppedGrowing := timesLastDelaySeen >= servicemodel.PlateauLength
	if !seen.HasDelaysFromRuns() || delaysStoppedGrowing || a.model.HasNewRetries {
		return
	}

	if retries := servicemodel.MostRetriesIn(episode); retries > seen.MaxRetriesSeen {
		a.addLastingDoubt(fmt.Sprintf("a message may have %d retries, and the runs show the delays of only %d; %s",
			retries, seen.MaxRetriesSeen, stateRetriesAdvice))
	}
}

// assessDelays checks the model of a service with retry delays against the outage of a fleet plan.
// It returns why the model may be wrong, or "".
func (a *Answer) assessDelays() (doubt string, err error) {
	m := a.model
	retries := m.Outage.Retries
	if doubt := doubtOfAttempts(m, a.req.Outage); doubt != "" {
		return doubt, nil
	}

	if len(retries.Delays) > 0 {
		a.Fleet.AddAssumption("In the outage, the service retries through the broker, with delays of %s.", model.DelayNames(retries.Delays))
	}

	if !m.Attempts.WereTimed() {
		return "no run timed the service's attempts", nil
	}
	return a.compareWithOutageRuns()
}

// doubtOfAttempts says that the service may give up in an outage, if no run shows that it does not.
func doubtOfAttempts(m *servicemodel.Model, outage time.Duration) string {
	failures := m.Outage.Retries.FailuresIn(outage)
	if m.HasNewRetries || !m.Retries.AttemptsAreUnknown() || failures <= m.Retries.MaxRetriesSeen {
		return ""
	}
	return fmt.Sprintf("the outage takes %d retries, and no message had more than %d in a run; state the attempts with --set %s=N, or %d if it never gives up",
		failures, m.Retries.MaxRetriesSeen, model.AttemptsKey, model.MaxAttempts)
}

// assessOutageRun checks whether the run with the longest outage shows what a service without retry
// delays does in the requested outage. It returns why it may not, or "". The plan is missed if that
// run parked valid messages, unless its outage was clearly longer than the requested one.
func (a *Answer) assessOutageRun() (doubt string) {
	outage := &a.model.Outage
	id := outage.Run.Result.Run.ID
	length := format.RoundDuration(math.Round(outage.RunSeconds))
	wasClearlyLonger := outage.RunSeconds > (1+model.MinMargin)*a.req.Outage.Seconds()+servicemodel.OutageSlackSeconds
	switch parked := model.ParkedValid(outage.Run.Result); {
	case parked > 0 && wasClearlyLonger:
		return fmt.Sprintf("run %s parked %s valid messages in an outage of %s, and no run shows a shorter one", id, format.Count(parked), length)
	case parked > 0:
		a.Misses = []string{fmt.Sprintf("an outage of only %s parked %s valid messages in run %s; give them more attempts, or longer delays",
			length, format.Count(parked), id)}
		return ""
	case servicemodel.RetriesWaitedAtBroker(*outage.Run):
		return "the runs do not show the service's retry delays; " + stateRetriesAdvice
	case !servicemodel.RecoveredFromOutage(*outage.Run):
		return fmt.Sprintf("the service did not recover from an outage of %s within run %s", length, id)
	}

	behaviour := "keeps its messages in order"
	if outage.Behaviour == servicemodel.ReturnsAtOnce {
		behaviour = "publishes its messages again at once"
	}
	a.Fleet.AddAssumption("In the outage, the service %s, gives none up, and continues within %s after it. A run shows that for an outage of %s only.",
		behaviour, result.DurationText(max(1, outage.ResumeSeconds)), length)

	if wasLongEnough := (1+model.MinMargin)*outage.RunSeconds >= a.req.Outage.Seconds(); wasLongEnough {
		return ""
	}

	a.assessHeldDeliveries()
	a.Certainty.AddCaveat("the longest outage in a run was %s, too short to show every timeout or backoff", length)

	switch asked := format.RoundDuration(a.req.Outage.Seconds()); {
	case outage.BacksOff():
		return fmt.Sprintf("the service backs off in its own process, and no run shows how long it waits in an outage of %s; "+
			"add a run with that outage, or state its delays with --set '%s=[1s, 2s, 4s]' --set %s=N", asked, model.TiersKey, model.AttemptsKey)
	case a.req.LimitsParked():
		return "no run shows whether the service gives up on a message in an outage of " + asked
	default:
		return ""
	}
}

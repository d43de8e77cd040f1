package result

import "slices"

// Answer is what every format says about a run beside its figures, each fact once. A format decides
// only on labels, order and length. Its texts are untrusted.
type Answer struct {
	Problems []Problem // see Result.Problems; the first is the headline
	Errors   []string  // what the service and PostgreSQL logged
	// Setup says what happened to the first messages if none took effect, and is nil otherwise.
	Setup *Finding

	// These omit what the first problem says.
	Parked   string // why valid messages were parked
	Recovery string // how to measure a recovery that outlasted the load

	Timers    []string // the timers that a shortened run has left as they are
	Unchecked []string // why checks were not made; an unknown threshold is among the problems instead
}

// Answer returns the answer of the run.
func (r *Result) Answer() *Answer {
	problems := r.rankedProblems()
	a := &Answer{
		Problems: withoutTopics(problems),
		Errors:   r.ErrorsToShow(),
		Parked:   r.ParkedText(),
		Recovery: r.RecoveryFix(),
		Timers:   r.UnscaledTimers(),
	}
	if setup, found := r.FirstMessages(); found {
		a.Setup = &setup
	}
	if len(problems) > 0 {
		switch problems[0].topic {
		case topicParking:
			a.Parked = r.parkedInProductionText()
		case topicRecovery:
			a.Recovery = ""
		}
	}
	a.Unchecked = slices.DeleteFunc(r.Checks.With(CheckUnknown), r.isThreshold).Reasons()
	return a
}

func (r *Result) isThreshold(c Check) bool {
	return slices.ContainsFunc(r.Thresholds, func(t ThresholdOutcome) bool { return t.Expression == c.Name })
}

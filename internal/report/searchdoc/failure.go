package searchdoc

import (
	"fmt"

	"spillway/internal/analysis/search"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// FailureText says why a run failed. It returns "" for the zero value.
func FailureText(f search.Failure) string {
	switch f.Code {
	case search.MissedObjective:
		text := fmt.Sprintf("%s does not hold (observed %s)", profile.WithShortNames(f.Objective.Expression), f.Objective.Text())
		if f.Unhandled != nil {
			text += ", as " + f.Unhandled.Text()
		}
		return result.Joined(": ", text, f.Detail)
	case search.Shed:
		return result.Were(f.Messages, "message") + " never sent"
	case search.Parked:
		return result.Joined(": ", result.Were(f.Messages, "message")+" parked", f.Detail)
	case search.OwnCPU:
		return "spillway's own limit: it was short of CPU (" + f.Detail + "), and published too slowly"
	default:
		return result.Joined(": ", failureTexts[f.Code], f.Detail)
	}
}

// failureTexts lacks the failures that their detail describes.
var failureTexts = map[search.FailureCode]string{
	search.ProducerBehind:  "the producer fell behind",
	search.NothingFinished: "no message was finished during the load",
	search.OwnLimit:        "spillway's own limit",
	search.Metastable:      "metastable: retries kept the throughput low after the outage",
	search.BacklogStays:    "the backlog did not shrink while the load continued",
}

// Progress returns the line for a run that has just been judged.
func Progress(s *search.Search, p search.Probe) string {
	outcome := FailureText(p.Failure)
	switch {
	case p.Holds && s.IsRate():
		outcome = "sustained"
	case p.Holds:
		outcome = survivalText(p.RecoverySeconds, p.RemainingDrainSeconds)
	case p.Noisy:
		outcome += "; timings are noisy"
	}
	return s.ValueText(p.Value) + ": " + outcome
}

// survivalText says what is known about the recovery from an outage. Either time may be nil.
func survivalText(recovery, remainingDrain *float64) string {
	switch {
	case remainingDrain != nil:
		return "survived, the backlog needs " + result.DurationText(*remainingDrain) + " more to drain"
	case recovery == nil:
		return "survived"
	default:
		return "survived, recovered after " + result.DurationText(*recovery)
	}
}

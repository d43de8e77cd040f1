package result

import (
	"math"
	"regexp"
	"strings"

	"spillway/internal/profile"
)

// This file says what a result proves of each measure, for Judge.

// Evaluate judges thresholds by a result, in order.
func Evaluate(thresholds []profile.Threshold, r *Result) []ThresholdOutcome {
	out := make([]ThresholdOutcome, len(thresholds))
	for i, t := range thresholds {
		out[i] = r.Judge(t)
	}
	return out
}

// Judge judges one threshold by what the result proves of its measure.
func (r *Result) Judge(t profile.Threshold) ThresholdOutcome {
	if t.Word != "" {
		return judgeWord(r, t)
	}

	if !t.IsUpperLimit() {
		return judgeFigure(r, t, storedFigure(r, t.Path))
	}

	figure := OfValidMessages(r, t.Path)
	if t.InProduction {
		figure = figureInProduction(r, t.Path, figure)
	}
	out := judgeFigure(r, t, figure)
	if u := r.UnhandledAt(t.Path); u != nil {
		out.LeftOut = u.Allowed
	}
	return out
}

// judgeFigure is Judge, but gives a recovery its bound as it is stored.
func judgeFigure(r *Result, t profile.Threshold, f Figure) ThresholdOutcome {
	out := Judge(t, f)
	if s := stormAt(r, t.Path); s.LoadEndedFirst() && f == storedFigure(r, t.Path) {
		out.AtLeast = s.RecoveryAtLeastSeconds
	}
	return out
}

// judgeWord judges a threshold on the outcome of a storm. Under further load, it might have recovered or not.
func judgeWord(r *Result, t profile.Threshold) ThresholdOutcome {
	out := ThresholdOutcome{Expression: t.Text}
	out.Word, _ = r.Outcome(t.Path)
	out.OK = out.Word == t.Word
	switch needsLoad := t.Word == StormRecovered || t.Word == StormMetastable; {
	case out.Word == "":
		return out.leftOpen(ByNotMeasured)
	case needsLoad && !out.OK && stormAt(r, t.Path).LoadEndedFirst():
		return out.leftOpen(ByRecovery)
	default:
		return out
	}
}

// storedFigure returns the figure that is stored at a path.
func storedFigure(r *Result, path string) Figure {
	if s := stormAt(r, path); s.LoadEndedFirst() { // the recovery takes longer than that, not as long
		return AtLeast(math.Nextafter(*s.RecoveryAtLeastSeconds, math.Inf(1)), ByRecovery)
	}
	if r.IsUnknownPercentile(path) {
		return Figure{OpenBy: CodeTooFewSamples}
	}
	if value, ok, _ := r.Lookup(path); ok {
		return Exactly(&value)
	}
	if strings.HasSuffix(path, "backlog.drain_seconds") && r.Backlog != nil && !r.Backlog.ToppedUp && r.Messages.QueuedAtEnd > 0 {
		return AtLeast(consumedFor(r), ByUnfinished)
	}
	return Figure{}
}

// consumedFor returns for how many seconds the consumers of a backlog have run.
func consumedFor(r *Result) (seconds float64) {
	for _, p := range r.Phases {
		if p.Name == "load" || p.Name == "drain" {
			seconds += p.EndSeconds - p.StartSeconds
		}
	}
	return seconds
}

// onlyGrows matches the paths of the maxima and counts that further load cannot lower, and of a recovery under load.
var onlyGrows = regexp.MustCompile(`(\.max|_peak_bytes|storm\.(size_per_second|smoothed_per_second|recovery_seconds))$|` +
	`^signals\.(blocked_\w+|held_back|reconnects|consumer_cancels|nacks|unknowns|breaker_\w+|pool_wait_seconds)$|` +
	`(^|\.)messages\.(offered|shed|confirmed|returned|republished|delivered|redelivered|duplicate_\w+|retries_scheduled|` +
	`applied|refused|parked.*|given_up|expired|lost|missing_effects|order_violations)$`)

// EvaluateInterrupted judges the thresholds of an interrupted run of p. A threshold is met only so far, and missed only if
// the rest of the run could not have undone that. cutShort says that a part of the load, a fault or the redrive was cut off.
func EvaluateInterrupted(p *profile.Profile, r *Result, cutShort bool) []ThresholdOutcome {
	thresholds := p.ParsedThresholds()
	outcomes := Evaluate(thresholds, r)
	for i, t := range thresholds {
		o := outcomes[i]
		awaitsRedrive := p.Redrive.Rate > 0 && (o.Never || strings.Contains(t.Path, "messages.parked"))
		isTooHigh := t.IsUpperLimit() || OrZero(o.Observed) > t.Value
		staysMissed := !cutShort || (isTooHigh && onlyGrows.MatchString(t.Path) && !awaitsRedrive)
		if o.Undecided || (o.IsMissed() && !staysMissed) {
			outcomes[i] = o.leftOpen(CodeInterrupted)
		}
	}
	return outcomes
}

package gate

import (
	"regexp"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file says which differences are slowdowns, and what the trailers have accepted.

// isSlowdown reports whether a check is about time or cost, rather than about what became of the
// messages.
func (c *Check) isSlowdown() bool {
	if c.isMetric() {
		_, path := result.SplitClass(c.Name)
		return isSpeed(path) || metricOnlyPaths.MatchString(path)
	}
	t, err := profile.ParseThreshold(c.Name) // the check of a threshold is named by its expression
	isSpeedThreshold := err == nil && isSpeed(t.Path)
	return isSpeedThreshold || c.Name == checkCapacity || c.Name == checkSimulatedCapacity
}

// isSpeed reports whether a metric is a latency, an age, a rate or a cost of a user's service. The rate of parked
// messages is not, since it measures an outcome.
func isSpeed(path string) bool {
	_, path = result.SplitClass(path)
	return speedPaths.MatchString(path) && path != "rates.parked_per_second"
}

var (
	// speedPaths match the metrics for which a trailer can accept both a regression and a missed threshold.
	speedPaths = regexp.MustCompile(`^(latency_seconds\.|stages_seconds\.|oldest_age_seconds\.|rates\.|work\.|service\.cpu_|service\.memory_)`)
	// metricOnlyPaths match further metrics, for which it can accept a regression, but never a missed threshold.
	metricOnlyPaths = regexp.MustCompile(strings.Join([]string{
		`_seconds(_max)?$`,
		`^(process|utilization|backlog|retry_storm|faults\.\d+\.storm)\.`,
		`^inbox\.(applied_per_second|claims_per_second|rows_per_commit|commits_per_message|wal_bytes|dead_tuples)`,
	}, "|"))
)

// canAccept reports whether the gate failed for slowdowns alone.
func (r *Report) canAccept() bool {
	return r.Status == Fail && !slices.ContainsFunc(r.Checks, func(c Check) bool { return c.Status == Fail && !c.isSlowdown() })
}

// SuggestedTrailers returns the lines that would make the gate pass, if there are any.
func (r *Report) SuggestedTrailers() []string {
	if r.Base == "" { // only a gate against a git revision reads trailers
		return nil
	}

	bounded := r.boundedTrailers()
	if len(bounded) == 0 && r.canAccept() { // a missed threshold can be accepted only by AcceptTrailer
		return []string{AcceptTrailer + ": REASON"}
	}
	return bounded
}

// IgnoredTrailers returns why some trailers of the change have no effect.
func (r *Report) IgnoredTrailers() []string {
	ignored := slices.Clone(r.trailers.unreadable)
	for _, a := range r.trailers.allowances {
		i := slices.IndexFunc(r.Checks, func(c Check) bool { return a.names(c.trailerName()) })
		namesNoCheck := i < 0
		switch {
		case namesNoCheck && a.name == checkCapacity:
			continue // the trailer is sound, but the gate ended before it measured the capacity
		case namesNoCheck && strings.HasPrefix(a.name, scenarioPrefix):
			ignored = append(ignored, a.withoutEffect("it names no scenario that the change fails"))
		case namesNoCheck:
			ignored = append(ignored, a.withoutEffect("it names no cost, and no outcome or value that has changed"))
		case !r.Checks[i].isMetric() && !a.isRelative:
			ignored = append(ignored, a.withoutEffect("the bound of an outcome or of the capacity is a percentage"))
		}
	}
	return ignored
}

// noteTrailers adds the trailers that accepted a check to r.AcceptedFor. If the check exceeds the bound of its
// trailer instead, it says so in the check's reason.
func (r *Report) noteTrailers(c *Check) {
	d := c.difference
	if d == nil || c.Status == Info {
		return
	}
	allowed := r.trailers.allowanceFor(d) // nil if no AllowTrailer names the difference
	switch {
	case c.Status == Accepted:
		reasons := r.trailers.acceptReasons
		if allowed.covers(d) { // false for nil
			reasons = []string{allowed.String()}
		}
		isNoted := slices.Contains(r.AcceptedFor, reasons[0]) // they are added together, so the first stands for all
		if !isNoted {
			r.AcceptedFor = append(r.AcceptedFor, reasons...)
		}
	case allowed != nil:
		c.noteExcess(allowed)
	}
}

// noteExcess adds to a check's reason that it exceeds its allowance. If an outcome does so by no more than chance,
// the check stays open, since further pairs with other messages may come within the bound.
func (c *Check) noteExcess(a *allowance) {
	c.Reason += ", which is more than the trailer's " + boundText(a.bound, a.isRelative)
	if c.outcome == nil || c.Status != Fail {
		return
	}
	const standardErrors = 2
	if lowestLikelyShare := c.outcome.shareBound(-standardErrors); lowestLikelyShare <= a.bound {
		c.Final = false
	}
}

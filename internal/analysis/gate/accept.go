package gate

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file says which differences are slowdowns, and puts into words what the trailers have accepted.

// isSlowdown reports whether a check is about time or cost, rather than about what became of the
// messages.
func (c *Check) isSlowdown() bool {
	if c.isMetric() {
		_, path := result.SplitClass(c.Name)
		return isSpeed(path) || metricOnlyPaths.MatchString(path)
	}
	t, err := profile.ParseThreshold(c.Name) // the check of a threshold is named by its expression
	isSpeedThreshold := err == nil && isSpeed(t.Path)
	return isSpeedThreshold || c.Name == checkCapacity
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

// acceptedText describes the accepted outcomes or, if there are none, the first accepted slowdown.
// It only counts the other slowdowns, which are often side effects, such as the rows and blocks of
// an added query. named has the texts of the checks that it describes.
func (r *Report) acceptedText() (text string, named []string) {
	all := slices.DeleteFunc(slices.Clone(r.Checks), func(c Check) bool { return c.Status != Accepted })
	named = r.acceptedOutcomes()
	if len(named) == 0 {
		firstSignificant := slices.IndexFunc(all, func(c Check) bool { return c.Significant })
		named = []string{all[max(0, firstSignificant)].Text()}
	}
	text = strings.Join(named, "; ")
	if more := len(all) - len(named); more > 0 {
		text += fmt.Sprintf(" (and %d more)", more)
	}
	return text, named
}

func (r *Report) acceptedOutcomes() (reasons []string) {
	for _, c := range r.Checks {
		if c.Status == Accepted && !c.isSlowdown() {
			reasons = append(reasons, c.Reason)
		}
	}
	return reasons
}

// HowToAccept returns the trailers that would make the gate pass, one a line, and a sentence that
// introduces them. Without such trailers, both are empty.
func (r *Report) HowToAccept() (introduction string, trailers []string) {
	trailers = r.boundedTrailers()
	switch {
	case r.Base == "": // only a gate against a git revision reads trailers
		return "", nil
	case len(trailers) > 0:
		return "if this is intended, end a commit message with", trailers
	case r.canAccept(): // a missed threshold can be accepted only by AcceptTrailer
		return "if the slowdown is intended, end a commit message with", []string{AcceptTrailer + ": REASON"}
	default:
		return "", nil
	}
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

// changeNotes returns the notes about the revisions that were compared.
func (r *Report) changeNotes() (out []string) {
	if len(r.AcceptedFor) > 0 {
		out = append(out, "accepted: "+format.Clauses(r.AcceptedFor...))
	}
	if introduction, trailers := r.HowToAccept(); len(trailers) > 0 {
		out = append(out, "to accept: "+introduction+` "`+strings.Join(trailers, `" and "`)+`"`)
	}
	if r.Base != "" {
		out = append(out, "base: "+format.Clauses(r.Base))
	}
	return append(out, r.IgnoredTrailers()...)
}

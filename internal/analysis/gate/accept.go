package gate

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
)

// AcceptTrailer is the key of the commit trailer that accepts the slowdown of a change.
const AcceptTrailer = "Spillway-Accept"

// applyTrailers accepts what the trailers of a change cover.
func (r *Report) applyTrailers(reasons []string, allowances []Trailer) {
	r.acceptSlowdowns(reasons)
	r.applyAllowances(allowances)
	if len(r.AcceptedFor) == 0 {
		return
	}
	r.excuseSkipped()
	metricFails := slices.ContainsFunc(r.Checks, func(c Check) bool { return c.Row != nil && c.Status == Fail })
	if i := slices.IndexFunc(r.Checks, func(c Check) bool { return c.Name == checkComparable }); !metricFails {
		// A failure may have passed this check with fewer runs than a pass needs, so repeat it.
		r.Checks[i] = checkComparability(r.Comparison)
	}
	r.Status = worstStatus(r.Checks)
}

// acceptSlowdowns marks each failed slowdown as accepted, if the change gives a reason. Once one is
// accepted, more pairs could not change the verdict on any other time or cost, so those become
// conclusive, and undecided ones are accepted too. Every other check keeps its status.
func (r *Report) acceptSlowdowns(reasons []string) {
	if len(reasons) == 0 {
		return
	}
	for i := range r.Checks {
		if c := &r.Checks[i]; c.Status == Fail && c.isSlowdown() {
			c.Status = Accepted
			r.AcceptedFor = slices.Clone(reasons)
		}
	}
	if len(r.AcceptedFor) == 0 {
		return
	}
	for i := range r.Checks {
		c := &r.Checks[i]
		if c.Row == nil || !c.isSlowdown() {
			continue
		}
		c.Conclusive = true
		if c.Status == Undecided {
			c.Status = Accepted
		}
	}
}

// isSlowdown reports whether a check is about time or cost, rather than about what became of the
// messages.
func (c *Check) isSlowdown() bool {
	if c.Row != nil {
		return isSpeed(c.Name) || costPaths.MatchString(c.Name)
	}
	t, err := profile.ParseThreshold(c.Name)
	return err == nil && isSpeed(t.Path)
}

// isSpeed reports whether a metric is a time, a rate or a service's cost. The rate of parked
// messages is not, since it measures an outcome.
func isSpeed(path string) bool {
	return speedPaths.MatchString(path) && path != "rates.parked_per_second"
}

var (
	// speedPaths match the times and costs that a trailer accepts as metrics and as thresholds.
	speedPaths = regexp.MustCompile(`^(latency_seconds\.|stages_seconds\.|oldest_age_seconds\.|rates\.|work\.|service\.cpu_|service\.memory_)`)
	// costPaths match those that it accepts only as metrics. A path in neither is never accepted.
	costPaths = regexp.MustCompile(strings.Join([]string{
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
// an added query.
func (r *Report) acceptedText() string {
	all := slices.DeleteFunc(slices.Clone(r.Checks), func(c Check) bool { return c.Status != Accepted })
	named := r.acceptedOutcomes()
	if len(named) == 0 {
		named = []string{all[max(0, slices.IndexFunc(all, func(c Check) bool { return c.Significant }))].Text()}
	}
	text := strings.Join(named, "; ")
	if len(all) == len(named) {
		return text
	}
	return fmt.Sprintf("%s (and %d more)", text, len(all)-len(named))
}

func (r *Report) acceptedOutcomes() (reasons []string) {
	for _, c := range r.Checks {
		if c.IsOutcome() && c.Status == Accepted {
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
	case r.Base == "":
		return "", nil
	case len(trailers) > 0:
		return "if this is intended, end a commit message with", trailers
	case r.canAccept(): // only that trailer accepts a threshold
		return "if the slowdown is intended, end a commit message with", []string{AcceptTrailer + ": REASON"}
	default:
		return "", nil
	}
}

// IgnoredTrailers returns why some trailers of the change have no effect.
func (r *Report) IgnoredTrailers() []string { return r.ignoredTrailers }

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
	return append(out, r.ignoredTrailers...)
}

package search

import (
	"slices"

	"spillway/internal/analysis/unfinished"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// A search shortens or skips the drain of an overloaded run. Consumers that ack before they work then have a backlog in
// their memory, which the audit cannot find. That shows an overload, and neither a defect nor an invalid measurement.

// withoutCutOffBacklog returns a run as a pass if its only errors are about such a backlog, and otherwise r itself.
func (s *Search) withoutCutOffBacklog(r *result.Result, samples *result.Series, rate float64) *result.Result {
	goal, isRate := s.Goal.(Rate)
	isDrained := r.Drain != nil && r.Drain.Completed
	if !isRate || isDrained {
		return r
	}
	if samples == nil || !unfinished.IsCounted(samples) {
		return r
	}

	// The search judges the thresholds itself.
	isOtherError := func(f result.Finding) bool {
		isAboutBacklog := f.Code == result.CodeAccount || (f.Code == result.CodeLost && acksEarly(r, goal.Profile))
		return f.Severity == result.Error && !isAboutBacklog && f.Code != result.CodeThreshold && !result.IsDiagnosis(f.Code)
	}
	_, grows := unfinished.GrowthOf(goal.Profile, samples, rate, 0).Beyond(maxGrowth)
	if !grows || slices.ContainsFunc(r.Findings, isOtherError) {
		return r
	}

	overloaded := *r
	overloaded.Verdict = result.Pass
	overloaded.Run.ExitCode = result.ExitPass
	return &overloaded
}

func acksEarly(r *result.Result, p *profile.Profile) bool {
	if p.Service.Configured() {
		return r.AcksEarly()
	}
	return p.Workers.Ack == profile.AckAuto || p.Workers.Ack == profile.AckOnDelivery
}

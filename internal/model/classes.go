package model

import (
	"slices"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// IsOfClass reports whether a path in result.json is that of one class.
func IsOfClass(path string) bool {
	class, _ := result.SplitClass(path)
	return class != ""
}

// ClassesWithObjective returns the classes that an objective names, in that order.
func (s *Scenario) ClassesWithObjective() (names []string) {
	for _, t := range s.SLOs {
		names = WithClassOf(names, t.Path)
	}
	return names
}

// WithClassOf adds the class of a path to some names, if it has one that they lack.
func WithClassOf(names []string, path string) []string {
	if name, _ := result.SplitClass(path); name != "" && !slices.Contains(names, name) {
		return append(names, name)
	}
	return names
}

// WronglyParked returns how many messages ran out of retries although no objective allows that. The reasons are not known
// by class, so it may count a permanent failure instead of a message that is allowed to be parked.
func (s *Scenario) WronglyParked(res *result.Result) int64 {
	if s.AllowsParkedInOutage() {
		return 0
	}

	others := res.Messages.Parked
	for _, name := range s.ClassesWithObjective() {
		path := result.ClassPath(name, ParkedPath)
		if s.Outage > 0 && slices.ContainsFunc(s.SLOs, func(t profile.Threshold) bool { return t.Path == path }) {
			others -= int64(result.OrZero(NumberAt(res, path)))
		}
	}

	if others == res.Messages.Parked {
		return Exhausted(res)
	}
	return min(others, Exhausted(res))
}

// SpareAbsentClasses makes the objectives of a class that got no message undecided.
func SpareAbsentClasses(outcomes []result.ThresholdOutcome, r *result.Result) {
	for i := range outcomes {
		if name, _ := result.SplitClass(outcomes[i].Expression); name != "" && r.Classes[name] == nil {
			outcomes[i].Undecided = true
		}
	}
}

// HasTooFewSamples reports whether the class of an objective got no message, or too few for its percentile.
func HasTooFewSamples(t profile.Threshold, r *result.Result) bool {
	const minBeyond = 2 // messages beyond the percentile, so a p99 needs 200
	var name string
	if name, t.Path = result.SplitClass(t.Path); name == "" {
		return false
	}
	prefix, beyond := percentileOf(t)
	count := NumberAt(r, result.ClassPath(name, prefix+"count"))
	hasFewBeyond := beyond > 0 && count != nil && *count*beyond < minBeyond
	return r.Classes[name] == nil || hasFewBeyond
}

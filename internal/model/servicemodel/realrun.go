package servicemodel

import "spillway/internal/result"

// This file compares the model with a real run.

// OutageSlackSeconds is how much shorter or longer an outage may be from the service's point of
// view. Its connections do not break and return at exactly the times of the fault.
const OutageSlackSeconds = 1.0

// PredictRealRun returns the range within which a real run of an episode should fall. It is wider
// than that of PredictRange: it also covers outageSlackSeconds, and three times as many failed
// attempts.
func PredictRealRun(m *Model, s Episode) (Range, error) {
	const moreFailures = 3
	best := s
	best.Outage.For = max(s.Outage.For/2, s.Outage.For-OutageSlackSeconds)
	worst := s
	worst.Outage.For += OutageSlackSeconds
	worst.FailShare = min(1, moreFailures*s.FailShare)

	r, err := PredictRange(m, s)
	if err == nil {
		err = r.widenTo(m, best, worst)
	}
	return r, err
}

// IsPartlyShortened reports whether a run shortened some of the service's delays, but not all. No
// single time scale describes such a run.
func IsPartlyShortened(r *result.Result) bool {
	if r.Service == nil || r.Service.Shortened == nil {
		return false
	}
	s := r.Service.Shortened
	shortenedSome := len(s.Queues) > 0 || s.Expirations > 0
	return shortenedSome && s.Incomplete != ""
}

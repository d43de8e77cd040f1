package model

import (
	"math"
	"slices"
	"strings"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// The paths in result.json of the figures that are predicted for a user's service.
const (
	OldestPath = "oldest_age_seconds.unsettled.max"
	StormPath  = "retry_storm.peak_returns_per_second"
	ParkedPath = "messages.parked"
)

// The paths of the figures that show whether a run kept up.
const (
	DrainPath    = "backlog.drain_seconds"
	RecoveryPath = "retry_storm.recovery_seconds"
	GoodputPath  = "rates.applied_per_second"
	P99Path      = "latency_seconds.sojourn.p99"
)

// AllMet reports whether every objective holds.
func AllMet(outcomes []result.ThresholdOutcome) bool {
	return !slices.ContainsFunc(outcomes, func(o result.ThresholdOutcome) bool { return !o.OK })
}

// Exhausted returns how many messages were parked because their retries ran out.
func Exhausted(r *result.Result) int64 {
	byReason := r.Messages.ParkedByReason
	return byReason["attempts-exhausted"] + byReason["age-exhausted"] + byReason["budget-exhausted"]
}

// The periods over which rare failures are counted.
const (
	Day  = 24 * time.Hour
	year = 365 * Day
)

// ParkedIn returns how many of the messages of a period fail every attempt by chance.
func ParkedIn(period time.Duration, rate, failShare float64, attempts int) float64 {
	return period.Seconds() * rate * math.Pow(failShare, float64(attempts))
}

// AttemptsFor returns the fewest attempts with which chance parks less than one message in a year.
func AttemptsFor(rate, failShare float64) int {
	attempts := 1
	for attempts < MaxAttempts && ParkedIn(year, rate, failShare, attempts) >= 1 {
		attempts++
	}
	return attempts
}

// WithParkedOfADay returns a copy of a predicted result in which at least perDay messages are
// parked. A simulation of a few minutes rarely has a message that fails every attempt by chance, so
// an objective on parked messages is judged on a whole day.
func WithParkedOfADay(r *result.Result, perDay float64) *result.Result {
	copied := *r
	copied.Messages.Parked = max(r.Messages.Parked, int64(math.Round(perDay)))
	return &copied
}

// withAllowedParked returns a predicted result whose parked messages count against no limit on latency or age, if an
// objective limits their number. That objective then decides.
func withAllowedParked(r *result.Result, slos []profile.Threshold) *result.Result {
	limitsParked := func(t profile.Threshold) bool {
		return strings.HasSuffix(t.Path, ParkedPath) && !strings.Contains(t.Op, ">")
	}
	if !slices.ContainsFunc(slos, limitsParked) {
		return r
	}

	allowed := r.Clone()
	allowed.Unhandled = nil
	for _, class := range allowed.Classes {
		if class != nil {
			class.Unhandled = nil
		}
	}
	return allowed
}

// predictedPrefixes lists the path prefixes that a forecast fills in. All other counters are zero,
// and such a zero must not satisfy a threshold.
var predictedPrefixes = []string{
	"messages.offered", "messages.applied", "messages.refused", "messages.parked", "messages.delivered", "messages.retries_scheduled",
	"messages.queued_at_end", "rates.offered_per_second", "rates.applied_per_second", "latency_seconds.sojourn.",
	"oldest_age_seconds.work.", "oldest_age_seconds.unsettled.", "retry_storm.", "signals.breaker_opens", "signals.breaker_open_seconds",
	DrainPath,
}

// Predicts reports whether forecasts include the metric at a path in result.json. A prefix must match whole words:
// "messages.parked" covers "messages.parked_by_reason", but would not cover "messages.parkedx". A class has
// those of the metrics that a run measures for it.
func Predicts(path string) bool {
	_, path = result.SplitClass(path)
	return slices.ContainsFunc(predictedPrefixes, func(prefix string) bool {
		rest, hasPrefix := strings.CutPrefix(path, prefix)
		if !hasPrefix {
			return false
		}
		if isWholeSection := strings.HasSuffix(prefix, "."); isWholeSection {
			return true
		}
		return rest == "" || rest[0] == '.' || rest[0] == '_'
	})
}

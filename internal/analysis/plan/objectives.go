package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/settings"
	"spillway/workers/retry"
	"spillway/workers/service"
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
	goodputPath  = "rates.applied_per_second"
	P99Path      = "latency_seconds.sojourn.p99"
)

// AllMet reports whether every objective holds.
func AllMet(outcomes []result.ThresholdOutcome) bool {
	return !slices.ContainsFunc(outcomes, func(o result.ThresholdOutcome) bool { return !o.OK })
}

// MissedObjectives describes the objectives that are missed. source is "expected" or "measured".
func MissedObjectives(outcomes []result.ThresholdOutcome, source string) (out []string) {
	for _, o := range outcomes {
		if o.IsMissed() {
			out = append(out, fmt.Sprintf("%s is missed: %s %s", profile.WithShortNames(o.Expression), source, cmp.Or(o.Text(), "no value")))
		}
	}
	return out
}

// OtherMisses returns the misses that Plan.Objectives does not already show. Those of a verification have measured values.
func (p *Plan) OtherMisses() []string {
	shown := MissedObjectives(p.Objectives, "expected")
	return slices.DeleteFunc(slices.Clone(p.Misses), func(miss string) bool { return slices.Contains(shown, miss) })
}

// NoteMissedThresholds records the thresholds among some outcomes whose values are known and miss them.
func (p *Plan) NoteMissedThresholds(outcomes []result.ThresholdOutcome) {
	p.MissedThresholds = slices.DeleteFunc(outcomes, func(o result.ThresholdOutcome) bool { return !o.IsMissed() || o.Text() == "" })
}

// MissedDrain describes a drain time that exceeds within. A nil drain means that the backlog never
// drains.
func MissedDrain(drain *float64, within time.Duration) []string {
	switch {
	case drain == nil:
		return []string{"the backlog does not drain"}
	case within > 0 && *drain > within.Seconds():
		return []string{fmt.Sprintf("the backlog drains in %s, not within %s", result.DurationText(*drain), result.DurationText(within.Seconds()))}
	default:
		return nil
	}
}

// Exhausted returns how many messages were parked because their retries ran out.
func Exhausted(r *result.Result) int64 {
	byReason := r.Messages.ParkedByReason
	return byReason["attempts-exhausted"] + byReason["age-exhausted"] + byReason["budget-exhausted"]
}

// exhaustedPoison returns how many messages of a run fail permanently, and yet count in Exhausted, since their batches
// were retried. It repeats the run's draws.
func exhaustedPoison(p *profile.Profile, r *result.Result) (poison int64) {
	if r.Batches == nil {
		return 0
	}

	classes := p.WorkersByClass()
	classOf := settings.ClassOf(&p.Load, r.Run.Seed)
	for seq := range r.Messages.Offered {
		fail := classes[0].Fail
		if classOf != nil {
			fail = classes[classOf(seq)].Fail
		}
		if service.Draw(settings.Shares(fail), r.Run.Seed, seq, 1) == service.Permanent {
			poison++
		}
	}
	return max(0, poison-r.Messages.ParkedByReason[string(retry.ForbiddenTransition)])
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

// WithAllowedParked returns a predicted result whose parked messages count against no limit on latency or age, if an
// objective limits their number. That objective then decides.
func WithAllowedParked(r *result.Result, slos []profile.Threshold) *result.Result {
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

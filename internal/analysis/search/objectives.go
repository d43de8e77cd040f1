package search

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// Objectives returns what a rate must meet: the values of --slo, and those upper limits on latency, age, storm and parking
// among a profile's thresholds that no such value replaces. ignored has the thresholds on other things.
func Objectives(thresholds, slos []profile.Threshold) (objectives, ignored []profile.Threshold) {
	objectives = slices.Clone(slos)
	for _, t := range thresholds {
		replaces := func(slo profile.Threshold) bool { return slo.Path == t.Path && isUpperLimit(slo) == isUpperLimit(t) }
		switch {
		case slices.ContainsFunc(slos, replaces):
		case LimitsWait(t), isUpperLimit(t) && stormOrParkingPath.MatchString(t.Path):
			objectives = append(objectives, t)
		default:
			ignored = append(ignored, t)
		}
	}
	return objectives, ignored
}

// These match paths of result.json, also below a class or a queue.
var (
	waitPath           = regexp.MustCompile(`(^|\.)(latency|oldest_age)_seconds\.`)
	stormOrParkingPath = regexp.MustCompile(`(^|\.)(retry_storm\.(size|smoothed)_per_second|messages\.parked)`)
)

// isUpperLimit also accepts the form parked=0.
func isUpperLimit(t profile.Threshold) bool {
	isZero := t.Op == "==" && t.Word == "" && t.Value == 0
	return t.IsUpperLimit() || isZero
}

// LimitsWait reports whether a threshold is an upper limit on a latency or an age.
func LimitsWait(t profile.Threshold) bool {
	return isUpperLimit(t) && waitPath.MatchString(t.Path) && profile.IsTime(t.Path)
}

// DrainToDecide returns a drain after which every unfinished message is older than each limit on latency or age, so
// that it leaves none of them open. It is 0 without such a limit.
func DrainToDecide(objectives []profile.Threshold) (drain time.Duration) {
	const margin = time.Second
	for _, t := range objectives {
		if LimitsWait(t) {
			drain = max(drain, time.Duration(t.Value*float64(time.Second))+margin)
		}
	}
	return drain
}

// Allowances returns the objectives that limit a number of messages, as thresholds of p. A run needs them, since it leaves
// the messages that they allow out of its latencies and ages.
func Allowances(objectives []profile.Threshold, p *profile.Profile) (thresholds []string) {
	for _, t := range objectives {
		if _, path := result.SplitClass(t.Path); strings.HasPrefix(path, "messages.") && t.IsUpperLimit() && t.Holds(1) {
			thresholds = append(thresholds, t.TextIn(p))
		}
	}
	return thresholds
}

// allowsParked reports whether an objective on all parked messages allows n of them.
func allowsParked(objectives []profile.Threshold, n int64) bool {
	return slices.ContainsFunc(objectives, func(t profile.Threshold) bool {
		isOfParked := t.Path == "messages.parked" || t.Path == "messages.parked_valid"
		return isOfParked && t.IsUpperLimit() && t.Holds(float64(n))
	})
}

// Package acted says whether a profile key has acted in some runs. A key acts if its feature is on, and the event
// that it governs happens: a retry delay acts only if a message is retried. Runs say nothing about a key that never
// acted, so a sweep recommends no value for it, and a gate names it as not checked.
package acted

import (
	"regexp"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// Idle is why runs say nothing about a key. The zero value means that they do.
type Idle struct {
	Reason string // such as "no message was retried"
	Needs  string // what would make the key act, such as a built-in profile or a fault
}

// Never returns why the runs show that a key acted in none of them.
func Never(key string, runs []*result.Result) Idle {
	isOn := func(r *result.Result) bool { return !isFeatureOff(key, r) } // slow, since it decodes the run's profile
	t := triggerOf(key)
	mayHaveActed := func(r *result.Result) bool { return (!showsHandlers(r) || !t.absent(r)) && isOn(r) }
	switch {
	case len(runs) == 0:
		return Idle{}
	case !slices.ContainsFunc(runs, isOn):
		return Idle{"the feature is off", strings.Join(SetsToEnable(profile.Recorded(runs[0].Profile), key), " and ")}
	case t == nil, slices.ContainsFunc(runs, mayHaveActed):
		return Idle{}
	default:
		return t.idle
	}
}

// Unseen returns why it is unknown whether a key that needs a trigger acted in the runs of a user's service. That may retry
// within its process, where no run sees it.
func Unseen(key string, runs []*result.Result) Idle {
	if triggerOf(key) == nil || profile.IsClassSetting(key) {
		return Idle{}
	}

	showsRetries := func(r *result.Result) bool { return r.Service == nil || r.Messages.RetriesScheduled > 0 }
	if len(runs) == 0 || slices.ContainsFunc(runs, showsRetries) {
		return Idle{}
	}
	return Idle{"no retry was seen", "a fault postgres.stop, or failures of service.dependency"}
}

// isFeatureOff reports whether a run had the feature of a key turned off, as workers.breaker.enabled=false does for
// workers.breaker.window.
func isFeatureOff(key string, r *result.Result) bool {
	return len(r.Profile) > 0 && len(SetsToEnable(profile.Recorded(r.Profile), key)) > 0
}

var classIndex = regexp.MustCompile(`^(load\.classes)\.\d+`)

// triggerOf returns nil for a key that acts on every message.
func triggerOf(key string) *trigger {
	for _, t := range triggers() {
		if coversKey(t.keys, classIndex.ReplaceAllString(key, "$1[]")) {
			return &t
		}
	}
	return nil
}

// showsHandlers reports whether a run saw every failure of a handler. A user's service may retry
// within a delivery, or have a breaker of its own, which nothing outside shows.
func showsHandlers(r *result.Result) bool { return r.Service == nil && r.Errors != nil }

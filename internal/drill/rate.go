package drill

import (
	"cmp"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/trial"
)

// This file decides how many messages a drill sends.

const (
	// usualRate, in messages per second, gives the shortest drill about ten invalid messages, and a
	// fault a dozen messages to hit.
	usualRate = 30.0
	// maxRate, in messages per second, is a rate that most services sustain on a busy machine.
	maxRate = 50.0
	// minMessages is the number of messages that a drill sends to the slowest service.
	minMessages = 20
	// minAffected is the lowest average number of invalid or duplicated messages in a drill that has any.
	minAffected    = 6
	steadyDuration = 4 * time.Second
	// minDrain covers typical reconnect delays and the first retry tiers. A drain ends early when
	// the queues are empty.
	minDrain = 30 * time.Second
)

// loadSizer fits the load of a drill to a service: its rate, its warm-up and drain, and its shares
// of invalid and duplicated messages.
type loadSizer struct {
	profile     *profile.Profile
	steady      *result.Result // of steady-load; nil until that has run
	startup     time.Duration  // see Suite.startup
	hasJSONText bool           // see Suite.HasJSONText
	maxRate     float64        // see Suite.MaxRate
}

// sizer returns a loadSizer with what the suite has learned so far.
func (s *Suite) sizer() loadSizer {
	return loadSizer{profile: s.Profile, steady: s.results[trial.SteadyLoad], startup: s.startup, hasJSONText: s.HasJSONText, maxRate: s.MaxRate}
}

// sustainedRate returns a rate that the service can keep up with. That is the profile's rate, up to
// maxRate, unless steady-load has shown otherwise. The rate is lowered if most messages waited for
// longer than the load lasted, and raised to usualRate if they took almost no time.
func (l loadSizer) sustainedRate() float64 {
	rate := min(cmp.Or(l.profile.Load.Rate, maxRate), maxRate) // a closed-loop load or a replay has none
	switch steady := l.steady; {
	case steady == nil || steady.Latency.Sojourn == nil:
		return rate
	case steady.Latency.Sojourn.RoughMedian() > steadyDuration.Seconds():
		return min(rate, float64(steady.Messages.Offered)/(steadyDuration.Seconds()+steady.Latency.Sojourn.Max))
	case steady.Latency.Sojourn.RoughMedian() < 1/usualRate:
		return max(rate, usualRate)
	default:
		return rate
	}
}

// drillRate returns the rate of a drill whose load lasts for the duration, rounded down to two decimals.
func (l loadSizer) drillRate(duration time.Duration) float64 {
	return float64(int(100*max(min(l.sustainedRate(), cmp.Or(l.maxRate, maxRate)), l.lowestRate(duration)))) / 100
}

// referencesFitAnyLength reports whether a reference run also serves drills with fewer messages, as it does if every
// write belongs to one message. Otherwise each length needs a reference run of its own, which costs more time than
// ending a drill early saves.
func (s *Suite) referencesFitAnyLength() bool {
	if steady := s.references.Steady; steady != nil {
		return steady.AllOwned()
	}
	return len(s.references.Runs) == 0 || s.references.Runs[0].AllOwned()
}

// endsWhenCaughtUp reports whether a drill's load may end early, once the service has caught up after the faults. A
// load whose duration the user has changed with --set does not end early.
func (s *Suite) endsWhenCaughtUp(d *ServiceDrill, p *profile.Profile) bool {
	mayEndEarly := len(p.Faults) > 0 && !d.UntilHealed && s.referencesFitAnyLength()
	return mayEndEarly && p.Load.Duration == d.plan(s).duration
}

// shortestDrillMessages returns how many messages a drill of steadyDuration sends.
func (l loadSizer) shortestDrillMessages() float64 {
	return l.drillRate(steadyDuration) * steadyDuration.Seconds()
}

// shareWithMinAffected returns the usual share, raised if needed to affect minAffected of the messages.
func shareWithMinAffected(messages, usual float64) float64 { return max(usual, minAffected/messages) }

// drainTimeout returns a drill's drain.timeout. It leaves time for a restart of the service, and for a slow
// one to handle all messages.
func (l loadSizer) drainTimeout(messages float64) time.Duration {
	timeout := minDrain + 2*l.startup
	if rate := l.sustainedRate(); rate < usualRate {
		timeout += time.Duration(messages / max(rate, 0.1) * float64(time.Second))
	}
	return timeout.Round(time.Second)
}

// maxWarmup limits the time that a slow service adds to each drill.
const maxWarmup = 10 * time.Second

// warmupDuration returns the duration of the load before the faults: the longest time that a message took
// to be applied in the steady-load drill, rounded down to seconds. A service that is still warming
// up would miss a short fault.
func (l loadSizer) warmupDuration() time.Duration {
	if l.steady == nil || l.steady.Latency.Sojourn == nil {
		return 0
	}
	return min(time.Duration(l.steady.Latency.Sojourn.Max)*time.Second, maxWarmup)
}

// outageLoad returns the duration of a load that shows the recovery from an outage.
func (l loadSizer) outageLoad() time.Duration {
	// The outage is extended to outlast the pauses of a slow service, and so is the load. With a
	// longer extension, a load that ends early would have too few messages to pass the check of
	// recovery.
	const maxExtension = 6 * time.Second
	return longestLoad + min(l.warmupDuration(), maxExtension)
}

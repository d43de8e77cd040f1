// Package scale controls concurrency: [Scale] sets the number of workers from queue depth, and
// [Limit] sets the number of concurrent handlers from their latency. The package has no clock,
// locks or goroutines.
package scale

import "time"

// Settings configures a Scale. Min and Max limit the number of workers.
type Settings struct {
	Min, Max int
	Depth    int           // target number of ready messages per worker; at least 1
	Hold     time.Duration // how long there must be too many workers before one is removed
}

// Scale derives a number of workers from queue depth, like a typical autoscaler: one worker per
// Depth messages, between Min and Max. It ignores whether more workers increase throughput; that is
// for the run to show. It is not safe for concurrent use. Times are offsets on one time base.
type Scale struct {
	settings     Settings
	tooManySince time.Duration // when the wait for Hold began; valid while tooMany is set
	tooMany      bool
}

// New returns an autoscaler.
func New(s Settings) *Scale { return &Scale{settings: s} }

// Want returns the desired number of workers, given the current number and the number of ready
// messages. It scales up immediately, and down by one worker each time that fewer would have
// sufficed for Hold.
func (s *Scale) Want(now time.Duration, workers, ready int) int {
	desired := (ready + s.settings.Depth - 1) / s.settings.Depth
	desired = min(s.settings.Max, max(s.settings.Min, desired))
	if desired >= workers {
		s.tooMany = false
		return desired
	}

	if !s.tooMany {
		s.tooMany = true
		s.tooManySince = now
	}

	if now-s.tooManySince < s.settings.Hold {
		return workers
	}

	s.tooManySince = now
	return workers - 1
}

// LimitSettings configures a Limit.
type LimitSettings struct {
	Target time.Duration // a call that takes longer lowers the limit
	Min    int           // at least 1
	Max    int
}

// decreaseFactor multiplies the limit after one round of slow calls. It is small enough to end a
// 25% overload at once. TCP's 0.5 would let one slow call cost half of the useful throughput.
const decreaseFactor = 0.8

// Limit is an adaptive limit on concurrent handlers. An overloaded dependency slows down, so fewer
// concurrent calls achieve the same throughput at lower latency. The rule is TCP's additive
// increase and multiplicative decrease (V. Jacobson: Congestion avoidance and control, SIGCOMM
// 1988), with a slow call as the congestion signal:
//
//	call within the target, limit fully used    limit + 1 / limit    +1 per round of calls
//	slower or failed call                       limit x 0.8          at most once per round
//
// It is not safe for concurrent use. Times are offsets on one time base.
type Limit struct {
	settings    LimitSettings
	value       float64
	decreasedAt time.Duration // time of the last decrease
}

// NewLimit returns a limit that starts at s.Min.
func NewLimit(s LimitSettings) *Limit { return &Limit{settings: s, value: float64(s.Min)} }

// Value returns the number of handlers that may run concurrently.
func (l *Limit) Value() int { return int(l.value) }

// Done records a call: its start and end, whether it succeeded, and whether the limit was fully
// used. A limit that is not fully used does not grow, since there is no evidence that more would
// work.
func (l *Limit) Done(started, ended time.Duration, succeeded, full bool) {
	switch {
	case !succeeded || ended-started > l.settings.Target:
		if started >= l.decreasedAt { // a call that started before the last decrease reflects the earlier load
			l.value = max(float64(l.settings.Min), l.value*decreaseFactor)
			l.decreasedAt = ended
		}
	case full:
		l.value = min(float64(l.settings.Max), l.value+1/l.value)
	}
}

// Package scale decides how much may work at once: workers by the depth of their queue (Scale), handlers by how long they take (Limit). It
// holds no clock, no lock, and starts nothing.
package scale

import "time"

// Settings say how many workers there may be, and what one is worth.
type Settings struct {
	Min, Max int
	Depth    int           // messages ready for each worker
	Hold     time.Duration // how long fewer must have been enough before one goes

	// Deprecated: Use Min and Max, which take precedence unless they are 0.
	Least, Most int
}

// Scale decides how many workers a queue is worth, as autoscalers do: one for so many messages each, between a least and a most. It looks
// at nothing else: whether more workers get more done is for the run to show. It is not safe for concurrent use. Times are offsets on one time base.
type Scale struct {
	settings Settings
	enough   time.Duration // since when fewer would do; valid while over
	over     bool
}

// New returns a decision for a queue that has not been looked at.
func New(s Settings) *Scale { return &Scale{settings: s.resolveDeprecated()} }

// Want returns how many workers there should be, for how many there are and the messages that are ready: more at once, and one
// fewer when that has been enough for long.
func (s *Scale) Want(now time.Duration, workers, ready int) int {
	worth := (ready + s.settings.Depth - 1) / s.settings.Depth
	worth = min(s.settings.Max, max(s.settings.Min, worth))
	if worth >= workers {
		s.over = false
		return worth
	}
	if !s.over {
		s.over, s.enough = true, now
	}
	if now-s.enough < s.settings.Hold {
		return workers
	}
	s.enough = now
	return workers - 1
}

// LimitSettings bound the limit and say what is slow.
type LimitSettings struct {
	Target time.Duration // a call that takes longer is too slow
	Min    int           // at least 1
	Max    int
}

// fall is what one round of slow calls leaves of the limit: enough to end an overload of a quarter at once, and not so much that
// one slow call in a round costs half of the goodput, as TCP's 0.5 would.
const fall = 0.8

// Limit decides how many handlers may work at once, from how long they take. What they call slows down when it has too much to
// do; then fewer at once get as much done, and each in less time. The rule is TCP's, additive increase and multiplicative decrease
// (V. Jacobson: Congestion avoidance and control, SIGCOMM 1988), with the service time in the place of a lost packet:
//
//	a call at or under the target, all places taken    limit + 1 / limit      one more for each round of calls
//	a call above it, or one that failed                limit x 0.8            once for each round
//
// It is not safe for concurrent use. Times are offsets on one time base.
type Limit struct {
	settings LimitSettings
	value    float64
	fallen   time.Duration // when it fell last
}

// NewLimit returns a limit that begins with the least.
func NewLimit(s LimitSettings) *Limit { return &Limit{settings: s, value: float64(s.Min)} }

// Value returns how many may work at once.
func (l *Limit) Value() int { return int(l.value) }

// Done takes a call into account: when it began and ended, whether it came to a result, and whether all places were taken, since
// a limit that nobody meets says nothing about more.
func (l *Limit) Done(started, ended time.Duration, succeeded, full bool) {
	switch {
	case !succeeded || ended-started > l.settings.Target:
		if started >= l.fallen { // one that began before the last fall saw the load before it
			l.value = max(float64(l.settings.Min), l.value*fall)
			l.fallen = ended
		}
	case full:
		l.value = min(float64(l.settings.Max), l.value+1/l.value)
	}
}

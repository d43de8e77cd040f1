package workergroup

import (
	"math"
	"time"

	"spillway/internal/event"
)

// ClockOrigin is the start of a run's clock, in a form that other processes on the same machine can
// use.
type ClockOrigin struct {
	Wall  time.Time
	Clock time.Duration // the machine's monotonic clock at the start; 0 if unavailable
}

// clockOriginOf returns the origin of a clock.
func clockOriginOf(runClock *event.Clock) ClockOrigin {
	origin := ClockOrigin{Wall: runClock.Start().Round(0)}
	if now, clock, ok := bothClocks(); ok {
		origin.Clock = clock - runClock.Offset(now)
	}
	return origin
}

// newClock returns a clock with this origin.
func (o ClockOrigin) newClock() *event.Clock { return event.JoinClock(o.localStart(), o.Wall) }

// localStart returns the origin as a time of this process. Without a shared monotonic clock, it
// relies on the wall clock.
func (o ClockOrigin) localStart() time.Time {
	if now, clock, ok := bothClocks(); ok && o.Clock != 0 {
		return now.Add(o.Clock - clock)
	}
	now := time.Now()
	return now.Add(-now.Sub(o.Wall))
}

// clockReadings is the number of attempts to read both clocks together. A process that is preempted
// between the two reads gets values milliseconds apart, but that is unlikely in every attempt.
const clockReadings = 5

// bothClocks reads Go's clock and the machine's monotonic clock at the same instant, to within
// about a microsecond.
func bothClocks() (now time.Time, clock time.Duration, ok bool) {
	closest := time.Duration(math.MaxInt64)
	for range clockReadings {
		before := time.Now()
		read, readable := monotonic()
		if !readable {
			return time.Time{}, 0, false
		}
		if elapsed := time.Since(before); elapsed < closest {
			closest = elapsed
			now = before.Add(elapsed / 2)
			clock = read
		}
	}
	return now, clock, true
}

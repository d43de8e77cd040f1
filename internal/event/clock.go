package event

import (
	"sync/atomic"
	"time"
)

// Clock is the time base of a run. Every recorded instant is an offset from its start, read from
// the monotonic clock, so a step of the wall clock cannot distort a latency. Wall time is derived
// from the start, and is used only for values that leave the process: message properties, headers
// and result files.
//
// The zero value is not usable; call NewClock. A Clock is safe for concurrent use.
type Clock struct {
	anchor atomic.Pointer[clockStart]
}

// clockStart is the instant from which all offsets are measured.
type clockStart struct {
	at         time.Time   // carries a monotonic reading; never passed through UTC(), which strips it
	wall       time.Time   // the start in wall time, as shared by all processes of the run
	micros     int64       // wall in microseconds since the Unix epoch
	correction *correction // nil if uncorrected
}

// correction moves (slews) the clock gradually from one adjustment to another.
type correction struct {
	since    time.Duration // uncorrected reading at which the slew started
	from, to time.Duration // initial and target adjustment, which is added to the uncorrected reading
}

// slewDivisor limits the slew to 1/10,000 of the elapsed time. That is faster than clocks drift
// apart, and it bounds the error of any measured duration.
const slewDivisor = 10_000

// offsetAt returns the adjustment to add to an uncorrected reading.
func (c *correction) offsetAt(reading time.Duration) time.Duration {
	if c == nil {
		return 0
	}
	moved := max(0, reading-c.since) / slewDivisor
	if c.to < c.from {
		return max(c.from-moved, c.to)
	}
	return min(c.from+moved, c.to)
}

// NewClock returns a clock that starts now.
func NewClock() *Clock { return ClockAt(time.Now()) }

// ClockAt returns a clock that starts at the given moment, which must carry a monotonic reading for
// Now to be immune to clock steps.
func ClockAt(start time.Time) *Clock { return JoinClock(start, start) }

// JoinClock returns a clock that shares the time base of another process. start is the start of
// that time base on this process's clocks, and wall is the same instant on the other process's wall
// clock. The two wall clocks may differ, so header timestamps are converted with wall only: a due
// time written by the other process must decode to exactly the offset it had there.
func JoinClock(start, wall time.Time) *Clock {
	c := &Clock{}
	c.Restart(start, wall)
	return c
}

// Restart resets the start of the clock, with the arguments of JoinClock. It invalidates earlier
// offsets, so call it before the first message.
func (c *Clock) Restart(start, wall time.Time) {
	c.anchor.Store(&clockStart{at: start, wall: wall, micros: wall.UnixMicro()})
}

// Correct sets how far the clock should run ahead of its uncorrected reading. It is for a clock
// that follows another machine's, since no two clocks run at the same speed. Readings move
// gradually towards that target and never go backwards. Restart and Correct must be called from one
// goroutine.
func (c *Clock) Correct(ahead time.Duration) {
	start := *c.anchor.Load()
	reading := time.Since(start.at)
	start.correction = &correction{since: reading, from: start.correction.offsetAt(reading), to: ahead}
	c.anchor.Store(&start)
}

// Corrected returns how much is currently added to readings; see Correct.
func (c *Clock) Corrected() time.Duration {
	start := c.anchor.Load()
	return start.correction.offsetAt(time.Since(start.at))
}

// Start returns the instant from which all offsets are measured.
func (c *Clock) Start() time.Time { return c.anchor.Load().at }

// Now returns the time since the start, monotonic.
func (c *Clock) Now() time.Duration {
	start := c.anchor.Load()
	reading := time.Since(start.at)
	return reading + start.correction.offsetAt(reading)
}

// Offset converts an instant into an offset from the start. It is monotonic when t carries a
// monotonic reading.
func (c *Clock) Offset(t time.Time) time.Duration {
	start := c.anchor.Load()
	reading := t.Sub(start.at)
	return reading + start.correction.offsetAt(reading)
}

// Micros returns the wall time of an offset in microseconds since the Unix epoch, for headers. It
// rounds down.
func (c *Clock) Micros(offset time.Duration) int64 {
	return c.anchor.Load().micros + offset.Microseconds()
}

// FromMicros is the inverse of Micros, exact to one microsecond: a header written by any process of
// the run comes back as an offset on the same monotonic base.
func (c *Clock) FromMicros(micros int64) time.Duration {
	return time.Duration(micros-c.anchor.Load().micros) * time.Microsecond
}

// Wall returns the wall time of an offset, the same in every process of a run.
func (c *Clock) Wall(offset time.Duration) time.Time { return c.anchor.Load().wall.Add(offset) }

// Drift returns how far a wall clock, normally time.Now, has stepped or slewed from the monotonic
// clock since the start. It is positive if the wall clock is ahead. The wall clock is read between
// two monotonic readings, and the time between those is not counted, so a stall of the process is
// not mistaken for drift.
func (c *Clock) Drift(wall func() time.Time) time.Duration {
	earliest := c.Now()
	elapsed := wall().Round(0).Sub(c.Start().Round(0)) // Round(0) strips the monotonic readings
	latest := c.Now()
	return elapsed - min(max(elapsed, earliest), latest)
}

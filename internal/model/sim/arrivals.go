package sim

import (
	"time"

	"spillway/loadgen/arrival"
)

// dueTimes buffers the due times of an arrival process, for speed. In a tight loop, the CPU overlaps the calculations
// of consecutive due times, which it cannot do if each is calculated between two events.
type dueTimes struct {
	process      arrival.Process // nil after the last message
	buffer       [256]time.Duration
	read, filled int
}

// next returns the due time of the next message, or false after the last one.
func (d *dueTimes) next() (time.Duration, bool) {
	if d.read == d.filled && !d.refill() {
		return 0, false
	}
	d.read++
	return d.buffer[d.read-1], true
}

// refill fills the buffer, and reports whether any messages were left.
func (d *dueTimes) refill() bool {
	d.read = 0
	d.filled = 0
	for d.process != nil && d.filled < len(d.buffer) {
		due, ok := d.process.Next()
		if !ok {
			d.process = nil
			break
		}
		d.buffer[d.filled] = due
		d.filled++
	}
	return d.filled > 0
}

package workergroup

import (
	"time"

	"golang.org/x/sys/unix"
)

// monotonic reads the clock that the Go runtime uses for monotonic time.
func monotonic() (time.Duration, bool) {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &t); err != nil {
		return 0, false
	}
	return time.Duration(t.Nano()), true
}

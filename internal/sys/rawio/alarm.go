package rawio

import "time"

// Alarm is a precise timer for short sleeps. One goroutine sleeps on it; any may close it.
type Alarm interface {
	// Sleep reports false if it could not sleep for all of d, as after Close.
	Sleep(d time.Duration) bool
	Close()
}

package rawio

import "time"

// Alarm ends short sleeps on time. One goroutine sleeps by it, and any may close it.
type Alarm interface {
	// Sleep reports false when it could not sleep for so long, as after Close.
	Sleep(d time.Duration) bool
	Close()
}

// Package notify uses channels as signals between goroutines, without blocking.
package notify

// Send signals on a buffered channel. If a signal is pending already, the receiver gets only that one.
func Send(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// IsClosed reports whether a channel on which nothing is sent has been closed.
func IsClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

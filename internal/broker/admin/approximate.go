package admin

import (
	"errors"
	"time"
)

// Approximate is a Site whose Depth, and the Kept of whose Contents, are estimates that may be a minute old. They prove nothing: only receiving does.
type Approximate interface {
	// HiddenFor returns how long the deliveries of a lost consumer stay hidden, while no count need show them.
	HiddenFor() time.Duration
}

// CountsSettle is the age up to which an approximate count is taken to be late. Amazon documents at least a minute for SQS.
const CountsSettle = 70 * time.Second

// CountAge returns how old the counts of a site may be.
func CountAge(s Site) time.Duration {
	if _, approximate := s.(Approximate); approximate {
		return CountsSettle
	}
	return 0
}

// ErrIncomplete is wrapped by the error of a Read that may have missed messages. The Contents returned with it are valid.
var ErrIncomplete = errors.New("some messages may not have been read")

// Retrier is a Broker whose client retries requests after throttling and transient errors.
type Retrier interface {
	// Retries returns what this process has retried so far, the most frequent cause first.
	Retries() []Retries
}

// Retries counts the retries with one cause.
type Retries struct {
	Cause     string // the server's error code and message
	Throttled bool
	Count     int64
}

package admin

import (
	"errors"
	"time"
)

// Approximate is a Namespace whose Depth and Contents.Unreadable are estimates that may be a minute
// old. They prove neither that a message is in a queue nor that the queue is empty; only receiving
// from it does.
type Approximate interface {
	// HiddenFor returns how long the deliveries of a dead consumer stay invisible. The counts may
	// omit them during that time.
	HiddenFor() time.Duration
}

// MaxCountAge is how far an approximate count is assumed to lag at most. Amazon documents at least
// a minute for SQS.
const MaxCountAge = 70 * time.Second

// CountAge returns how stale the counts of a namespace may be: MaxCountAge if it is Approximate,
// otherwise 0.
func CountAge(ns Namespace) time.Duration {
	if _, approximate := ns.(Approximate); approximate {
		return MaxCountAge
	}
	return 0
}

// ErrIncomplete is wrapped by the error of a Read that may have missed messages. The Contents
// returned with it are valid.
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
	// IsRefusedChange marks changes of a message's visibility timeout that were refused, and so not retried.
	IsRefusedChange bool
	Count           int64
}

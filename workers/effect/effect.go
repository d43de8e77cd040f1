// Package effect implements a handler's side effects outside the database: an HTTP request to
// another service, or a user's command that receives each delivery. Such an effect cannot share a
// transaction with the inbox claim. It happens first, and is repeated if the worker does not learn
// its result, so the receiver must be idempotent. In the opposite order, a crash in between would
// lose the call.
//
// The package classifies responses, and makes no retry decisions.
package effect

import (
	"context"
	"errors"
)

// Call is one attempt at one message.
type Call struct {
	MessageID string
	Attempt   int    // 1-based
	Body      []byte // JSON
	// TraceParent is the message's traceparent header.
	TraceParent string
}

// Outcome is the result of a call. The zero value is invalid, so an unset outcome never reads as
// Done.
type Outcome uint8

const (
	_ Outcome = iota
	// Done means that the call took effect, now or earlier.
	Done
	// Refused is a business refusal, which is a valid result.
	Refused
	// Transient means that a later attempt may succeed. The call may still have taken effect.
	Transient
	// Permanent means that every attempt would fail.
	Permanent
	// Unknown means that the response violates the protocol.
	Unknown
)

// Answer is the result of a call: its outcome, with an error for any outcome but Done.
type Answer struct {
	Outcome Outcome
	Err     error
}

// Effect performs a side effect. It is safe for concurrent use.
type Effect interface {
	// Do makes one call. If ctx is done first, the outcome is Transient.
	Do(ctx context.Context, c Call) Answer
	// Close releases what Do has left running. Do must not be called afterwards.
	Close()
}

// errRefused is the error of a refusal without a reason.
var errRefused = errors.New("refused")

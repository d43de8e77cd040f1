// Package effect is what handlers do outside the database: a call of another service by HTTP, or a command of somebody's own that is
// given each delivery. No transaction holds such an effect together with the claim of the message. It comes first, and what the
// worker does not get to know of it happens again: so whoever is called must know a message when it comes twice. The other way round, a
// crash between the two would lose the call.
//
// The package classes answers, and decides nothing about retries.
package effect

import (
	"context"
	"errors"
)

// Call is one attempt at one message.
type Call struct {
	MessageID string
	Attempt   int    // from 1
	Body      []byte // JSON
	// TraceParent is the message's header of that name.
	TraceParent string
}

// Outcome is what came of a call. The zero value is none, so that a forgotten one never reads as done.
type Outcome uint8

const (
	_ Outcome = iota
	// Done: it took effect, now or in an earlier call.
	Done
	// Refused: a business refusal, which is a result.
	Refused
	// Transient: a later attempt may not meet this. It may have taken effect all the same.
	Transient
	// Permanent: every attempt would meet this.
	Permanent
	// Unknown: the answer is none that was agreed on.
	Unknown
)

// Answer is a verdict, with the reason of any but Done.
type Answer struct {
	Outcome Outcome
	Err     error

	// Deprecated: Use Outcome. The effects of this package set both, and a Relay accepts either.
	Verdict Outcome
}

// Effect is one way to have an effect. It is safe for concurrent use.
type Effect interface {
	// Do calls once. ctx bounds it; its end is a transient answer.
	Do(ctx context.Context, c Call) Answer
	// Close ends what Do has left running. Nobody calls Do after it.
	Close()
}

// errRefused is the reason of a refusal for which nobody gave one.
var errRefused = errors.New("refused")

package jetstream

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/nats-io/nats.go"

	"spillway/internal/broker"
)

// errAborted is the cause of an epoch ended by Abort or by a Close that timed out.
var errAborted = errors.New("aborted")

// epoch is the part that publisher and consumer have in common: a connection and how it ended.
type epoch struct {
	conn    *connection
	closing atomic.Bool
	done    chan struct{}
	err     error // written before done is closed
}

// Done implements broker.Publisher and broker.Consumer.
func (e *epoch) Done() <-chan struct{} { return e.done }

// Err returns why the epoch ended.
func (e *epoch) Err() error {
	if !e.ended() {
		return nil
	}
	return e.err
}

// Abort closes the socket.
func (e *epoch) Abort() { e.conn.abort() }

func (e *epoch) ended() bool {
	select {
	case <-e.done:
		return true
	default:
		return false
	}
}

// endError returns why the connection ended, or nil after a clean Close.
func (e *epoch) endError() error {
	cause := e.conn.failure()
	if cause == nil {
		cause = e.conn.LastError()
	}
	switch {
	case e.conn.aborted.Load():
		return fmt.Errorf("%w: %w", broker.ErrClosed, errAborted)
	case e.closing.Load():
		return nil
	case errors.Is(cause, nats.ErrPermissionViolation):
		return fmt.Errorf("%w: %w: %w", broker.ErrClosed, broker.ErrPermissionDenied, cause)
	case cause != nil:
		return fmt.Errorf("%w: %w", broker.ErrClosed, cause)
	default:
		return broker.ErrClosed
	}
}

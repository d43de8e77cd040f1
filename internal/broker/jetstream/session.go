package jetstream

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/nats-io/nats.go"

	"spillway/internal/broker"
	"spillway/internal/sys/notify"
)

// errAborted is the cause of a session ended by Abort or by a Close that timed out.
var errAborted = errors.New("aborted")

// session is the part that publisher and consumer have in common: a connection and how it ended.
type session struct {
	conn    *connection
	closing atomic.Bool
	done    chan struct{}
	err     error // written before done is closed
}

// Done implements broker.Publisher and broker.Consumer.
func (s *session) Done() <-chan struct{} { return s.done }

// Err returns why the session ended.
func (s *session) Err() error {
	if !s.ended() {
		return nil
	}
	return s.err
}

// Abort closes the socket.
func (s *session) Abort() { s.conn.abort() }

func (s *session) ended() bool { return notify.IsClosed(s.done) }

// endError returns why the connection ended, or nil after a clean Close.
func (s *session) endError() error {
	cause := s.conn.failure()
	if cause == nil {
		cause = s.conn.LastError()
	}
	switch {
	case s.conn.aborted.Load():
		return fmt.Errorf("%w: %w", broker.ErrClosed, errAborted)
	case s.closing.Load():
		return nil
	case errors.Is(cause, nats.ErrPermissionViolation):
		return fmt.Errorf("%w: %w: %w", broker.ErrClosed, broker.ErrPermissionDenied, cause)
	case cause != nil:
		return fmt.Errorf("%w: %w", broker.ErrClosed, cause)
	default:
		return broker.ErrClosed
	}
}

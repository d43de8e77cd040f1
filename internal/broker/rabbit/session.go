package rabbit

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker"
	"spillway/internal/sys/notify"
)

// errAborted is the error of a session ended by Abort or by a Close that timed out.
var errAborted = errors.New("aborted")

// closeAfterChannelTimeout limits the graceful close of a connection whose channel the broker has
// closed.
const closeAfterChannelTimeout = time.Second

// session is the state common to publisher and consumer: a connection with one channel, and how it
// ended.
type session struct {
	conn          *connection
	channelNumber uint16           // number of the channel, which uses the fastConn's fast path
	channelClosed chan *amqp.Error // receives why the AMQP channel closed; at most one value
	closing       atomic.Bool
	done          chan struct{}
	err           error // written before done is closed
}

// Done is closed when the session has ended. It implements broker.Publisher and broker.Consumer.
func (s *session) Done() <-chan struct{} { return s.done }

// Err returns why the session ended.
func (s *session) Err() error {
	if !s.ended() {
		return nil
	}
	return s.err
}

// Close ends the session gracefully.
func (s *session) Close(ctx context.Context) error {
	s.closing.Store(true)
	err := s.conn.close(ctx)
	<-s.done
	return err
}

// Abort closes the socket.
func (s *session) Abort() { s.conn.abort() }

func (s *session) ended() bool { return notify.IsClosed(s.done) }

// endError returns why the session ended, or nil after a graceful Close.
func (s *session) endError(cause *amqp.Error) error {
	switch {
	case s.conn.aborted.Load():
		return fmt.Errorf("%w: %w", broker.ErrClosed, errAborted)
	case cause == nil && s.closing.Load():
		return nil
	case cause == nil:
		return broker.ErrClosed
	default:
		return fmt.Errorf("%w: %w", broker.ErrClosed, cause)
	}
}

// closeAfterChannel closes the connection once its channel has closed. The broker may close only
// the channel, for example because an exchange does not exist, and that ends the session too.
func (s *session) closeAfterChannel() {
	ctx, cancel := context.WithTimeout(context.Background(), closeAfterChannelTimeout)
	defer cancel()
	_ = s.conn.close(ctx) // the session has ended, so a forced close is fine
}

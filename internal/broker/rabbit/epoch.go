package rabbit

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker"
)

// errAborted is the error of an epoch ended by Abort or by a Close that timed out.
var errAborted = errors.New("aborted")

// closeAfterChannelTimeout limits the graceful close of a connection whose channel the broker has
// closed.
const closeAfterChannelTimeout = time.Second

// epoch is the state common to publisher and consumer: a connection with one channel, and how it
// ended.
type epoch struct {
	conn          *connection
	channelNumber uint16           // number of the channel, which uses the fastConn's fast path
	closes        chan *amqp.Error // receives at most one value
	closing       atomic.Bool
	done          chan struct{}
	err           error // written before done is closed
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

// Close ends the epoch gracefully.
func (e *epoch) Close(ctx context.Context) error {
	e.closing.Store(true)
	err := e.conn.close(ctx)
	<-e.done
	return err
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

// endError returns why the epoch ended, or nil after a graceful Close.
func (e *epoch) endError(cause *amqp.Error) error {
	switch {
	case e.conn.aborted.Load():
		return fmt.Errorf("%w: %w", broker.ErrClosed, errAborted)
	case cause == nil && e.closing.Load():
		return nil
	case cause == nil:
		return broker.ErrClosed
	default:
		return fmt.Errorf("%w: %w", broker.ErrClosed, cause)
	}
}

// closeAfterChannel closes the connection after the broker closed only the channel, for example
// because an exchange does not exist. An epoch ends when either of the two closes.
func (e *epoch) closeAfterChannel() {
	ctx, cancel := context.WithTimeout(context.Background(), closeAfterChannelTimeout)
	defer cancel()
	_ = e.conn.close(ctx) // the epoch has ended, so a forced close is fine
}

package sqs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"spillway/internal/broker"
	"spillway/internal/sys/notify"
)

var (
	// errAborted is the cause when Abort, or a Close that timed out, ends a session.
	errAborted = errors.New("aborted")
	errClosed  = errors.New("closed gracefully")
)

// session is the state common to publishers and consumers: a client, and why it ended. It stands in
// for the connection that SQS does not have.
type session struct {
	client       *client
	scope        *scope
	closeTimeout time.Duration   // upper bound for a graceful close
	ctx          context.Context // used by every request; its cause is why the session ended
	end          context.CancelCauseFunc
	done         chan struct{}
}

// openSession opens a session and returns it with the run's layout. verify must make a request, to
// prove that the server is reachable even if the layout is cached.
func (d *Driver) openSession(ctx context.Context, name string, verify func(context.Context, *client, *layout) error) (*session, *layout, error) {
	ctx, cancel := context.WithTimeout(ctx, d.config.DialTimeout)
	defer cancel()
	c := d.client(name, d.config.Heartbeat*3/2)
	l, err := d.scope.loadLayout(ctx, c)
	if err == nil {
		err = verify(ctx, c, l)
	}
	if err != nil {
		c.close()
		return nil, nil, err
	}
	d.retainScope(l)
	s := &session{client: c, scope: d.scope, closeTimeout: d.config.DialTimeout, done: make(chan struct{})}
	s.ctx, s.end = context.WithCancelCause(context.Background())
	return s, l, nil
}

// Done implements broker.Publisher and broker.Consumer, as do Err and Abort.
func (s *session) Done() <-chan struct{} { return s.done }

// Err returns why the session ended.
func (s *session) Err() error {
	if !notify.IsClosed(s.done) {
		return nil
	}
	if cause := context.Cause(s.ctx); !errors.Is(cause, errClosed) {
		return fmt.Errorf("%w: %w", broker.ErrClosed, cause)
	}
	return nil
}

// Abort cancels all requests immediately.
func (s *session) Abort() { s.end(errAborted) }

func (s *session) ended() bool { return s.ctx.Err() != nil }

// finish signals that the session has ended. No request may be in flight.
func (s *session) finish() {
	s.client.close()
	s.scope.release()
	close(s.done)
}

// closeAfter ends the session gracefully once drain returns, or aborts it when ctx or the close
// timeout expires.
func (s *session) closeAfter(ctx context.Context, drain func()) error {
	ctx, cancel := context.WithTimeout(ctx, s.closeTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, s.Abort)
	drain()
	s.end(errClosed)
	<-s.done
	if !stop() {
		return fmt.Errorf("close: %w", context.Cause(ctx))
	}
	return nil
}

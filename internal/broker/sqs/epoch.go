package sqs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"spillway/internal/broker"
)

var (
	// errAborted is the cause when Abort, or a Close that timed out, ends an epoch.
	errAborted = errors.New("aborted")
	errClosed  = errors.New("closed gracefully")
)

// epoch is the state common to publishers and consumers: a client, and why it ended.
type epoch struct {
	client       *client
	scope        *scope
	closeTimeout time.Duration   // upper bound for a graceful close
	ctx          context.Context // used by every request; its cause is why the epoch ended
	end          context.CancelCauseFunc
	done         chan struct{}
}

// openEpoch opens an epoch with the run's layout. verify makes the first request, which proves that the
// server is reachable.
func (d *Driver) openEpoch(ctx context.Context, name string, verify func(context.Context, *client, *layout) error) (*epoch, *layout, error) {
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
	e := &epoch{client: c, scope: d.scope, closeTimeout: d.config.DialTimeout, done: make(chan struct{})}
	e.ctx, e.end = context.WithCancelCause(context.Background())
	return e, l, nil
}

// Done implements broker.Publisher and broker.Consumer, as do Err and Abort.
func (e *epoch) Done() <-chan struct{} { return e.done }

// Err returns why the epoch ended.
func (e *epoch) Err() error {
	select {
	case <-e.done:
	default:
		return nil
	}
	if why := context.Cause(e.ctx); !errors.Is(why, errClosed) {
		return fmt.Errorf("%w: %w", broker.ErrClosed, why)
	}
	return nil
}

// Abort cancels all requests immediately.
func (e *epoch) Abort() { e.end(errAborted) }

func (e *epoch) ended() bool { return e.ctx.Err() != nil }

// finish signals that the epoch has ended. No request may be in flight.
func (e *epoch) finish() {
	e.client.close()
	e.scope.release()
	close(e.done)
}

// closeWhen ends the epoch gracefully once drain returns, or aborts it when ctx or the close
// timeout expires.
func (e *epoch) closeWhen(ctx context.Context, drain func()) error {
	ctx, cancel := context.WithTimeout(ctx, e.closeTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, e.Abort)
	drain()
	e.end(errClosed)
	<-e.done
	if !stop() {
		return fmt.Errorf("close: %w", context.Cause(ctx))
	}
	return nil
}

package rabbit

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker"
)

func TestDeclareWhole_outlastsCancellationByItsGrace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		interrupted, start := errors.New("interrupted"), time.Now()
		ctx, cancel := context.WithCancelCause(t.Context())
		declare := func(ctx context.Context) error {
			cancel(interrupted)
			<-ctx.Done()
			return context.Cause(ctx)
		}
		for _, when := range []string{"during", "before"} {
			if err := declareWhole(ctx, declare); !errors.Is(err, interrupted) || time.Since(start) != declarationGrace {
				t.Errorf("cancelled %s the declaration: %v after %v", when, err, time.Since(start))
			}
		}
	})
}

func TestDeclareWhole_repeatsOnlyAfterStall(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		err         error
		interrupted bool
		want        int
	}{
		{&amqp.Error{Code: amqp.InternalError}, false, declarationAttempts},
		{broker.ErrClosed, false, declarationAttempts},
		{ErrManagement, false, declarationAttempts},
		{broker.ErrClosed, true, 1},
		{&amqp.Error{Code: amqp.PreconditionFailed}, false, 1},
		{broker.ErrUnreachable, false, 1},
		{broker.ErrPermissionDenied, false, 1},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		attempts := 0
		err := declareWhole(ctx, func(context.Context) error {
			attempts++
			if c.interrupted {
				cancel()
			}
			return fmt.Errorf("declare: %w", c.err)
		})
		cancel()
		if !errors.Is(err, c.err) || attempts != c.want {
			t.Errorf("%v, interrupted %v: %v after %d attempts, want %d", c.err, c.interrupted, err, attempts, c.want)
		}
	}
}

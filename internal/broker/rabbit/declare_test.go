package rabbit

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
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

package userservice

import (
	"context"
	"errors"
	"testing"
	"time"

	"spillway/internal/broker/admin"
)

func TestDiscovery_abortsOnlyIfMismatchLasts(t *testing.T) {
	t.Parallel()
	const mismatch = admin.MismatchError("another group")
	var found, aborted error
	now := time.Unix(1, 0)
	a := &discovery{
		discover: func(context.Context) error { return found }, ready: func(context.Context) error { return errNoConsumer },
		abort: func(cause error) { aborted = cause }, now: func() time.Time { return now },
	}
	for i, step := range []struct{ found, aborted error }{{mismatch, nil}, {nil, nil}, {mismatch, nil}, {mismatch, mismatch}} {
		found, now = step.found, now.Add(mismatchTimeout)
		if err := a.poll(t.Context()); err == nil || !errors.Is(aborted, step.aborted) {
			t.Errorf("poll %d: %v, aborted with %v; want an error, aborted with %v", i, err, aborted, step.aborted)
		}
	}
}

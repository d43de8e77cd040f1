package userservice

import (
	"context"
	"errors"
	"testing"
	"time"

	"spillway/internal/broker/admin"
)

func TestAdoption_abortsOnlyIfServiceStaysAstray(t *testing.T) {
	t.Parallel()
	const astray = admin.AstrayError("another group")
	var found, aborted error
	now := time.Unix(1, 0)
	a := &adoption{
		adopt: func(context.Context) error { return found }, ready: func(context.Context) error { return errNoConsumer },
		abort: func(cause error) { aborted = cause }, now: func() time.Time { return now },
	}
	for i, step := range []struct{ found, aborted error }{{astray, nil}, {nil, nil}, {astray, nil}, {astray, astray}} {
		found, now = step.found, now.Add(astrayTimeout)
		if err := a.poll(t.Context()); err == nil || !errors.Is(aborted, step.aborted) {
			t.Errorf("poll %d: %v, aborted with %v; want an error, aborted with %v", i, err, aborted, step.aborted)
		}
	}
}

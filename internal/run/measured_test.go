package run

import (
	"context"
	"testing"
)

func TestMeasured_finishesLastReadingAfterCancel(t *testing.T) {
	t.Parallel()
	ctx, over := context.WithCancel(t.Context())
	walked, m := make(chan struct{}), measured{}
	m.follow(ctx, 0, walked, func(ctx context.Context) reading {
		if !m.start.taken {
			close(walked)
		} else {
			over() // during the database query
		}
		return reading{taken: true, databaseKnown: ctx.Err() == nil}
	})
	if !m.start.databaseKnown || !m.end.databaseKnown {
		t.Errorf("the database is known at the start: %v, at the end: %v; want both", m.start.databaseKnown, m.end.databaseKnown)
	}
}

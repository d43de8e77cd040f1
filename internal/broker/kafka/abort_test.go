package kafka

import (
	"context"
	"testing"
)

func TestAPlaceThatAnAbortHasFreedIsNotTaken(t *testing.T) {
	t.Parallel()
	ctx, abort := context.WithCancel(t.Context())
	p := &publisher{conn: &connection{ctx: ctx}, free: []*parcel{{}}}
	abort()
	if one := p.take(t.Context(), 1); one != nil {
		t.Error("a publish has got a place in the window after the abort")
	}
}

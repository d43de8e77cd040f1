package kafka

import (
	"context"
	"testing"
)

func TestAcquireSlot_afterAbort(t *testing.T) {
	t.Parallel()
	ctx, abort := context.WithCancel(t.Context())
	p := &publisher{conn: &connection{ctx: ctx}, free: []*slot{{}}}
	abort()
	if one := p.acquireSlot(t.Context(), 1); one != nil {
		t.Error("a publish acquired a slot after the abort")
	}
}

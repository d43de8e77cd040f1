package sqs

import (
	"context"
	"testing"
)

func TestAcquireSlot_afterAbort(t *testing.T) {
	t.Parallel()
	ctx, abort := context.WithCancel(t.Context())
	p := &publisher{session: &session{ctx: ctx}, window: 1}
	abort()
	if p.acquireSlot(t.Context()) {
		t.Error("a publish has got a place in the window after the abort")
	}
}

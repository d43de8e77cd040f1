//go:build linux

package stack

import (
	"context"
	"os"
	"testing"
)

func TestExits_slowSubscriber(t *testing.T) {
	t.Parallel()
	var d exits
	ctx, cancel := context.WithCancel(t.Context())
	events := d.subscribe(ctx)
	for range 2 * exitBuffer {
		d.publish(Exit{Service: PostgreSQL, Err: os.ErrProcessDone})
	}
	cancel()
	count := 0
	for range events {
		count++
	}
	if count != exitBuffer {
		t.Errorf("heard %d deaths, want %d", count, exitBuffer)
	}
}

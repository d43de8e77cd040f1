package lifecycle

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestBackground_Stop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var b Background
		b.Stop() // before Start
		ended := false
		b.Start(t.Context(), func(ctx context.Context) {
			<-ctx.Done()
			time.Sleep(time.Second) // simulates cleanup
			ended = true
		})
		if b.Stop(); !ended {
			t.Error("Stop did not wait for the goroutine")
		}
		b.Stop()
	})
}

package process

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/broker"
)

func TestAwaitGrace_outlastsAnOpenPoll(t *testing.T) {
	t.Parallel()
	for poll, want := range map[time.Duration]time.Duration{0: 10 * time.Second, 5 * time.Second: 10 * time.Second, 19 * time.Second: 21 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			s := &Service{cfg: Config{AwaitOpenPolls: func(ctx context.Context) { broker.Wait(ctx, poll) }}}
			began := time.Now()
			if over := s.AwaitGrace(t.Context()); !over || time.Since(began) != want {
				t.Errorf("with a poll of %v, the grace period is %v, want %v", poll, time.Since(began), want)
			}
		})
	}
}

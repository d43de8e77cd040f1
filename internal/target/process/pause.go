package process

import (
	"context"
	"time"

	"spillway/internal/broker"
	"spillway/internal/profile"
)

const pausePoll = 10 * time.Millisecond

// Pause stops every process, like Halt, but waits until all have exited or ctx is done. resume
// restarts them.
func (s *Service) Pause(ctx context.Context) (resume func()) {
	gone, resume := s.Select(profile.ProcessAll).halt()
	await(gone, ctx.Done())
	return resume
}

// AwaitResumed waits until the service is ready again after Pause. On timeout it returns the error
// of the last probe.
func (s *Service) AwaitResumed(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	for {
		if err := s.Ready(ctx); err == nil || !broker.Wait(ctx, pausePoll) {
			return err
		}
	}
}

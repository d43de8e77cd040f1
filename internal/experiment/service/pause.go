package service

import (
	"context"
	"time"

	"spillway/internal/broker"
)

const (
	// pauseGrace is how long the processes have to exit after SIGTERM, as at the end of a run.
	pauseGrace = 10 * time.Second
	pausePoll  = 10 * time.Millisecond
)

// Pause stops every process, like Halt, but waits until all have exited or ctx is done. resume
// restarts them.
func (s *Service) Pause(ctx context.Context) (resume func()) {
	resume = s.Halt()
	force := time.AfterFunc(pauseGrace, func() { s.each(kill) })
	defer force.Stop()
	for s.anyRunning() {
		if !broker.Wait(ctx, pausePoll) {
			break
		}
	}
	return resume
}

func (s *Service) anyRunning() (running bool) {
	s.each(func(*process) { running = true })
	return running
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

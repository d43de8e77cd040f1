package sqs

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"spillway/internal/broker/admin"
)

// seenPolls records the ReceiveMessage requests that pass the proxy. It implements admin.Polled.
type seenPolls struct {
	mu    sync.Mutex             // guards all below
	open  map[chan struct{}]bool // a channel is closed with its response; true for the work queue
	polls admin.Polls            // of the work queue
}

// begin records a request, and returns the function to call at its end.
func (s *seenPolls) begin(isWorkQueue bool) (end func()) {
	ended := make(chan struct{})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open[ended] = isWorkQueue
	if isWorkQueue {
		s.polls.Count++
		s.polls.Last = time.Now()
	}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.open, ended)
		close(ended)
	}
}

// Polls implements admin.Polled.
func (s *seenPolls) Polls() admin.Polls {
	s.mu.Lock()
	defer s.mu.Unlock()
	polls := s.polls
	for _, isWorkQueue := range s.open {
		if isWorkQueue {
			polls.Last = time.Now()
		}
	}
	return polls
}

// longestPoll is the maximum of WaitTimeSeconds (Amazon SQS API Reference, ReceiveMessage), and a second for the response.
const longestPoll = 21 * time.Second

// AwaitOpenPolls implements admin.Polled.
func (s *seenPolls) AwaitOpenPolls(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, longestPoll)
	defer cancel()
	s.mu.Lock()
	open := slices.Collect(maps.Keys(s.open))
	s.mu.Unlock()
	for _, ended := range open {
		select {
		case <-ended:
		case <-ctx.Done():
		}
	}
}

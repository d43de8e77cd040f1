package sqs

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestSeenPolls_waitsOnlyForThoseThatAreOpen(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &seenPolls{open: map[chan struct{}]bool{}}
		time.AfterFunc(15*time.Second, s.begin(false))
		if polls := s.Polls(); polls.Count != 0 || !polls.Last.IsZero() {
			t.Errorf("a poll of another queue counts: %+v", polls)
		}
		time.AfterFunc(time.Second, func() { s.begin(true) })
		began := time.Now()
		if s.AwaitOpenPolls(t.Context()); time.Since(began) != 15*time.Second {
			t.Errorf("it waited for %v, want 15s", time.Since(began))
		}
		if polls := s.Polls(); polls.Count != 1 || !polls.Last.Equal(time.Now()) {
			t.Errorf("with an open poll: %+v", polls)
		}
		began = time.Now()
		if s.AwaitOpenPolls(t.Context()); time.Since(began) != longestPoll {
			t.Errorf("without a response, it waited for %v", time.Since(began))
		}
	})
}

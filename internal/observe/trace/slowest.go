package trace

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// maxExamples is the number of example messages reported for each reason.
const maxExamples = 10

// slowest keeps the messages that took longest.
type slowest struct {
	bound atomic.Int64 // duration that a message must exceed to be added

	mu       sync.Mutex // guards messages
	messages []message  // the slowest first
}

func (s *slowest) qualifies(took time.Duration) bool { return int64(took) > s.bound.Load() }

// offer adds a message if it is among the slowest.
func (s *slowest) offer(m *message) {
	if !s.qualifies(m.took) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	i, _ := slices.BinarySearchFunc(s.messages, m.took, func(m message, took time.Duration) int { return cmp.Compare(took, m.took) })
	s.messages = slices.Insert(s.messages, i, *m)
	if len(s.messages) > maxExamples {
		s.messages = s.messages[:maxExamples]
	}
	if len(s.messages) == maxExamples {
		s.bound.Store(int64(s.messages[maxExamples-1].took))
	}
}

package trace

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// named is how many messages of each kind are told of by name.
const named = 10

// slowest keeps the messages that took longest.
type slowest struct {
	bound atomic.Int64 // what a message must exceed to be among them

	mu       sync.Mutex // guards messages
	messages []message  // the slowest first
}

func (s *slowest) mayHave(took time.Duration) bool { return int64(took) > s.bound.Load() }

// offer takes a message in if it is among the slowest.
func (s *slowest) offer(m *message) {
	if !s.mayHave(m.took) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	i, _ := slices.BinarySearchFunc(s.messages, m.took, func(m message, took time.Duration) int { return cmp.Compare(took, m.took) })
	s.messages = slices.Insert(s.messages, i, *m)
	if len(s.messages) > named {
		s.messages = s.messages[:named]
	}
	if len(s.messages) == named {
		s.bound.Store(int64(s.messages[named-1].took))
	}
}

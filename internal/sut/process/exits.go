package process

import (
	"slices"
	"time"

	"spillway/internal/result"
)

// Exit is an exit of a process that no fault caused.
type Exit struct {
	result.ServiceExit

	Description string // a sentence for the user
	at          time.Time
}

// recordExit logs and keeps an exit. status is nil if there is no exit status, as after a signal.
func (s *Service) recordExit(process string, status *int, description string) {
	s.cfg.Logf("%s", description)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.exits = append(s.exits, Exit{result.ServiceExit{Process: process, Status: status}, description, time.Now()})
}

// Exits returns the exits so far, in their order.
func (s *Service) Exits() []Exit {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.exits)
}

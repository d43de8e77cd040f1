package service

import (
	"context"
	"errors"
	"syscall"
)

// Ready runs the readiness probe once, and returns nil if it passes.
func (s *Service) Ready(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return s.cfg.Ready(ctx)
}

// FaultCounts returns how many processes were stopped by Kill or Halt, and how many were frozen.
func (s *Service) FaultCounts() (ended, frozen int64) {
	return s.faulted.ended.Load(), s.faulted.frozen.Load()
}

// nextTarget picks the next running process for a fault, round-robin, or nil if none is running.
// The caller holds mu.
func (s *Service) nextTarget() *process {
	for range s.processes {
		p := s.processes[s.next%len(s.processes)]
		s.next++
		if p != nil {
			return p
		}
	}
	return nil
}

// Kill sends SIGKILL to one process, and reports whether one was running. The process is restarted
// immediately.
func (s *Service) Kill() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.nextTarget()
	if p == nil {
		return false
	}
	p.faulted.Store(true)
	kill(p)
	return true
}

// ErrNotRunning is returned by Freeze when no process is running.
var ErrNotRunning = errors.New("no process of the service is running")

// Freeze sends SIGSTOP to one process and its children, until release is called. If freezes of a
// process overlap, the last release resumes it.
func (s *Service) Freeze() (release func(), err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.nextTarget()
	if p == nil {
		return nil, ErrNotRunning
	}
	group := -p.cmd.Process.Pid
	if err := syscall.Kill(group, syscall.SIGSTOP); err != nil {
		return nil, err
	}
	s.faulted.frozen.Add(1)
	p.freezes++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if p.freezes--; p.freezes == 0 {
			_ = syscall.Kill(group, syscall.SIGCONT) // the process may have exited
		}
	}, nil
}

// Halt sends SIGTERM to every process, and restarts none until release is called. If halts overlap,
// the last release counts.
func (s *Service) Halt() (release func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.halts++; s.halts == 1 {
		s.notHalted = make(chan struct{})
	}
	for _, p := range s.processes {
		if p != nil {
			p.faulted.Store(true)
			terminate(p)
		}
	}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.halts--; s.halts == 0 {
			close(s.notHalted)
		}
	}
}

// restartAllowed returns a channel that is closed once no Halt is in effect.
func (s *Service) restartAllowed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.notHalted
}

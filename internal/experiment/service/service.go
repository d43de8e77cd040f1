// Package service is the user's own service as part of a run: its processes, and what it has done.
//
// The processes start before the run's clock, since the load must not begin before the service is ready, and end with the run whatever becomes of
// that. A Watcher learns what was handled, from the service's own database or from its events (see Done), and what was delivered, from the
// wire. It reports both in the events of spillway's workers.
package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"spillway/internal/broker"
	"spillway/internal/input/secret"
	"spillway/internal/sys/child"
)

// Config is what a service needs.
type Config struct {
	Command []string
	Count   int      // of processes; 0 for a service that others run
	Env     []string // all of it
	Dir     string   // where its logs go
	// Ready reports whether the load may begin. An error says what is still missing.
	Ready func(ctx context.Context) error
	Say   func(format string, args ...any)
	// Within bounds the start; 0 is readyWithin.
	Within time.Duration
}

// Service is the processes of a service. One that ends by itself is started again.
type Service struct {
	cfg     Config
	logs    []*log
	ready   chan struct{} // closed when the load may begin
	early   chan error    // how a process ended before that
	keeping sync.WaitGroup

	mu       sync.Mutex
	stopping chan struct{} // closed by Stop; guarded by mu
	now      []*process    // by number; guarded by mu
	ends     []string      // of those that ended by themselves; guarded by mu
	next     int           // the process that the next fault breaks; guarded by mu
	halts    int           // faults that keep the service down; guarded by mu
	halted   chan struct{} // closed while there is none; guarded by mu

	broken struct{ ended, frozen atomic.Int64 } // processes, by faults
}

// readyWithin bounds the start: a large Java program on a busy machine takes a minute.
const (
	readyWithin = 2 * time.Minute
	readyPoll   = 100 * time.Millisecond
	readyAnswer = 5 * time.Second // to one question: what listens already may answer only the next
)

// Start starts a service and returns when it is ready. After an error nothing of it runs.
func Start(ctx context.Context, cfg Config) (*Service, error) {
	s := &Service{cfg: cfg, ready: make(chan struct{}), early: make(chan error, cfg.Count), stopping: make(chan struct{}), now: make([]*process, cfg.Count), halted: make(chan struct{})}
	close(s.halted)
	for i := range cfg.Count {
		l, err := openLog(cfg.Dir, strconv.Itoa(i+1), secret.From(ctx))
		if err != nil {
			s.Close()
			return nil, err
		}
		s.logs = append(s.logs, l)
	}
	for i := range cfg.Count {
		first, err := s.start(i)
		if err != nil {
			s.Close()
			return nil, err
		}
		s.keeping.Go(func() { s.keep(i, first) })
	}
	if err := s.awaitReady(ctx); err != nil {
		s.Close()
		return nil, err
	}
	close(s.ready)
	return s, nil
}

func (s *Service) awaitReady(ctx context.Context) error {
	within := cmp.Or(s.cfg.Within, readyWithin)
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	for {
		missing := s.Ready(ctx)
		select {
		case err := <-s.early:
			return err
		default:
		}
		if missing == nil {
			return nil
		}
		if !broker.Wait(ctx, readyPoll) {
			if errors.Is(ctx.Err(), context.DeadlineExceeded) && len(s.logs) == 0 {
				return fmt.Errorf("the service was not ready within %v: %w", within, missing)
			}
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				return fmt.Errorf("the service was not ready within %v: %w; it said last: %q (%s)", within, missing, s.logs[0].String(), s.logs[0].path)
			}
			return context.Cause(ctx)
		}
	}
}

// start starts the process with a number; nil when the service is to end.
func (s *Service) start(i int) (*process, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isStopping() {
		return nil, nil
	}
	p, err := start(&s.cfg, s.logs[i])
	s.now[i] = p
	return p, err
}

func (s *Service) isStopping() bool { return isClosed(s.stopping) }

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Pauses before a process that ended by itself is started again: none of them keeps a crash loop from being seen, and together they keep it from
// taking the machine.
const (
	firstPause = time.Second
	maxPause   = 30 * time.Second
)

// keep starts one process after the other, until the service is to end.
func (s *Service) keep(i int, p *process) {
	pause := firstPause
	for p != nil {
		how := p.wait()
		s.forget(i)
		switch {
		case s.isStopping():
			return
		case !isClosed(s.ready):
			s.early <- fmt.Errorf("the service ended before it was ready: %s (%s)", how, s.logs[i].path)
			return
		case p.onPurpose.Load():
			s.broken.ended.Add(1)
		default:
			s.ended(fmt.Sprintf("process %d of the service ended by itself: %s (%s)", i+1, how, filepath.Base(s.logs[i].path)))
			timer := time.NewTimer(pause)
			await(timer.C, s.stopping)
			timer.Stop()
			pause = min(2*pause, maxPause)
		}
		if !await(s.fault(), s.stopping) {
			return
		}
		var err error
		if p, err = s.start(i); err != nil {
			s.ended(fmt.Sprintf("process %d of the service could not be started again: %v", i+1, err))
			return
		}
	}
}

// await returns when something has come, or false when the service is to end before that.
func await[T any](what <-chan T, stopping <-chan struct{}) bool {
	select {
	case <-what:
		return true
	case <-stopping:
		return false
	}
}

// forget takes a process off the list that has ended: its number may soon be another's.
func (s *Service) forget(i int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now[i] = nil
}

func (s *Service) ended(how string) {
	s.cfg.Say("%s", how)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ends = append(s.ends, how)
}

// Ends returns how each process ended that nobody had told to.
func (s *Service) Ends() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]string(nil), s.ends...)
}

// Run returns when the service has ended, after Stop. When ctx, the hard stop, ends, it is killed.
func (s *Service) Run(ctx context.Context) error {
	defer context.AfterFunc(ctx, func() {
		s.ended("the service did not end by SIGTERM in time, and was killed")
		s.each(kill)
	})()
	s.keeping.Wait()
	return nil
}

// Stop asks the service to end. It may be called at any time, more than once.
func (s *Service) Stop() {
	s.mu.Lock()
	if !s.isStopping() {
		close(s.stopping)
	}
	s.mu.Unlock()
	s.each(terminate)
}

// Close ends what is left of the service at once.
func (s *Service) Close() {
	s.Stop()
	s.each(kill)
	s.keeping.Wait()
	for _, l := range s.logs {
		l.close()
	}
}

// each does something to every process that runs.
func (s *Service) each(do func(*process)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.now {
		if p != nil {
			do(p)
		}
	}
}

func kill(p *process) { child.KillGroup(p.cmd) }

func terminate(p *process) { _ = syscall.Kill(-p.cmd.Process.Pid, syscall.SIGTERM) } // it may be gone already

// Package process runs the user's own program, the consumer that a profile describes
// under the key "service". In such a run it is the system under test, in place of spillway's
// built-in workers.
//
// A [Service] supervises the program's processes. They start before the run's clock, since the load
// must wait until the program is ready, and are stopped with the run whatever its outcome. A halt stops
// processes with SIGTERM, as a deployment does, and keeps them down until it is released.
//
// [Resources] samples its CPU time and memory, and a [Command] lists its effects.
//
// job.go, container.go and files.go decide how a service is started. A new figure of its CPU time
// or memory goes into interval.go, result.ResourcePaths and grafana/generator/measures.go.
package process

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/profile"
	"spillway/internal/secret"
	"spillway/internal/sys/notify"
)

// Config configures a Service.
type Config struct {
	Command []string
	Count   int                 // number of processes; 0 if the service is already running
	Also    map[string][]string // further commands by name, with one process each
	Env     []string            // the complete environment
	Dir     string              // directory for the logs
	// Variables names those of Env that the profile sets. A container gets only these.
	Variables []string
	// Checkout is where the processes run; nil is spillway's working directory.
	Checkout *Checkout
	// Ready is the readiness probe. Its error describes what is still missing.
	Ready func(ctx context.Context) error
	Logf  func(format string, args ...any)
	// Started, unless it is nil, is called before a process starts.
	Started func()
	// Exited, unless it is nil, is called when a process has exited, before it is restarted.
	Exited func()
	// AwaitOpenPolls, unless it is nil, returns when the service's current long polls for messages have ended at the
	// broker, or when ctx is done.
	AwaitOpenPolls func(ctx context.Context)
	// StartTimeout bounds the wait for readiness; 0 means readyTimeout.
	StartTimeout time.Duration
	// HaltGrace is how long a halted process has to exit; 0 means haltGrace.
	HaltGrace time.Duration

	labelPrefix    string // starts the slot.label of each process of Also
	instanceOffset int    // is added to the slot.instance of each process of Also
}

// slot is the place of one process, which is refilled when that exits.
type slot struct {
	name     string // as in faults[].process
	label    string // in messages, and in the name of its log
	command  []string
	instance int // the value of {{instance}}
}

func (c *Config) slots() (all []slot) {
	for i := range c.Count {
		all = append(all, slot{profile.ProcessMain, strconv.Itoa(i + 1), c.Command, i + 1})
	}
	for _, name := range slices.Sorted(maps.Keys(c.Also)) {
		all = append(all, slot{name, c.labelPrefix + name, c.Also[name], c.instanceOffset + len(all) + 1})
	}
	return all
}

// Service supervises the processes of the user's service, and restarts any that exits unexpectedly.
type Service struct {
	cfg         Config
	logs        []*log
	slots       []slot
	ready       chan struct{} // closed when the load may begin
	earlyExits  chan error    // receives exits that happen before ready is closed
	supervisors sync.WaitGroup
	startup     time.Duration // from the first start until it was ready

	mu         sync.Mutex
	stopping   chan struct{} // closed by Stop; guarded by mu
	processes  []*process    // by index; an entry is nil while its process is down; guarded by mu
	exits      []Exit        // guarded by mu
	next       int           // index of the next fault's target, modulo the number of processes; guarded by mu
	halts      []int         // active Halt calls, by index; guarded by mu
	released   chan struct{} // closed and replaced when a Halt ends; guarded by mu
	generation int           // rises when a process starts or exits, and at Stop; guarded by mu

	faulted struct{ ended, frozen atomic.Int64 } // processes hit by faults
}

// Timing of the readiness probe. readyTimeout is long because a large Java program on a busy
// machine takes a minute to start.
const (
	readyTimeout = 2 * time.Minute
	probeTimeout = 5 * time.Second // a starting server may accept a probe and never respond to it

	shortestProbePause = 50 * time.Millisecond // see broker.PollPause
	longestProbePause  = 250 * time.Millisecond
)

// ErrExitedEarly is wrapped by Start if a process exits.
var ErrExitedEarly = errors.New("the service exited before it was ready")

// NotReadyError is returned by Start if the service has exited, or has not become ready in time.
type NotReadyError struct {
	error

	Log       string // path of the log that tells most about it; "" if there is none
	LastWords string // the error, or else the last line, of a process that has failed; "" if none has
}

func (e NotReadyError) Unwrap() error { return e.error }

// Start starts the service and waits until it is ready. On error, no process is left running.
func Start(ctx context.Context, cfg Config) (*Service, error) {
	slots := cfg.slots()
	s := &Service{
		cfg: cfg, slots: slots, ready: make(chan struct{}), earlyExits: make(chan error, len(slots)), stopping: make(chan struct{}),
		processes: make([]*process, len(slots)), halts: make([]int, len(slots)), released: make(chan struct{}),
	}
	for _, slot := range slots {
		l, err := openLog(cfg.Dir, slot.label, secret.From(ctx))
		if err != nil {
			s.Close()
			return nil, err
		}
		s.logs = append(s.logs, l)
	}
	began := time.Now()
	for i := range slots {
		first, err := s.start(i)
		if err != nil {
			s.Close()
			return nil, err
		}
		s.supervisors.Go(func() { s.supervise(i, first) })
	}
	if err := s.awaitReady(ctx); err != nil {
		s.Close()
		if ctx.Err() != nil { // the run was cancelled, so the service is not to blame
			return nil, err
		}
		return nil, s.notReady(err)
	}
	s.startup = time.Since(began)
	close(s.ready)
	return s, nil
}

// earlyExitError is the error of a process that has exited before the service was ready.
type earlyExitError struct{ status, log, lastWords string }

func (e earlyExitError) Error() string {
	return fmt.Sprintf("%v: %s (%s)", ErrExitedEarly, e.status, e.log)
}
func (earlyExitError) Unwrap() error { return ErrExitedEarly }

// notReady adds to err the log of the process that has exited, or else that of the first process.
func (s *Service) notReady(err error) NotReadyError {
	if exit, ok := errors.AsType[earlyExitError](err); ok {
		return NotReadyError{error: err, Log: exit.log, LastWords: exit.lastWords}
	}
	if len(s.logs) == 0 { // the service was already running
		return NotReadyError{error: err}
	}
	return NotReadyError{error: err, Log: s.logs[0].path}
}

func (s *Service) awaitReady(ctx context.Context) error {
	timeout := cmp.Or(s.cfg.StartTimeout, readyTimeout)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	began := time.Now()
	for {
		missing := s.Ready(ctx)
		select {
		case err := <-s.earlyExits: // an exit fails the start even if the probe has passed
			return err
		default:
		}
		if missing == nil {
			return nil
		}
		// Waiting does not help a service that has logged a missing PostgreSQL extension, and is still not ready.
		if i := slices.IndexFunc(s.logs, (*log).isHopeless); i >= 0 {
			return fmt.Errorf("the service is not ready (%s)%s", s.logs[i].path, s.logs[i].hint())
		}
		if !broker.Wait(ctx, broker.PollPause(time.Since(began), shortestProbePause, longestProbePause)) {
			switch {
			case !errors.Is(ctx.Err(), context.DeadlineExceeded):
				return context.Cause(ctx)
			case len(s.logs) == 0:
				return fmt.Errorf("the service was not ready within %v: %w", timeout, missing)
			default:
				return fmt.Errorf("the service was not ready within %v: %w; its last output was %q (%s)", timeout, missing, s.LastOutput(), s.logs[0].path)
			}
		}
	}
}

// start starts process i once no Halt is in effect. It returns nil if the service is stopping.
func (s *Service) start(i int) (*process, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.halts[i] > 0 && !s.isStopping() {
		released := s.released
		s.mu.Unlock()
		await(released, s.stopping)
		s.mu.Lock()
	}
	if s.isStopping() {
		return nil, nil
	}
	if s.cfg.Started != nil {
		s.cfg.Started()
	}
	p, err := start(&s.cfg, s.slots[i], s.logs[i])
	s.processes[i] = p
	s.generation++
	return p, err
}

func (s *Service) isStopping() bool { return notify.IsClosed(s.stopping) }

// Backoff before a crashed process is restarted. It is short enough for a crash loop to show, and
// grows so that the loop does not saturate the machine.
const (
	minBackoff = time.Second
	maxBackoff = 30 * time.Second
	stableTime = time.Minute // a process that ran for so long was not in a crash loop
)

// backoffAfter returns the backoff for a process that has crashed after some time. pause is that of a crash loop.
func backoffAfter(uptime, pause time.Duration) time.Duration {
	if uptime >= stableTime {
		return minBackoff
	}
	return pause
}

// supervise restarts process i whenever it exits, until the service is stopped.
func (s *Service) supervise(i int, p *process) {
	label := s.slots[i].label
	pause := minBackoff
	for p != nil { // start returns nil once the service is stopping
		started := time.Now()
		status, description := p.wait()
		pause = backoffAfter(time.Since(started), pause)
		if s.cfg.Exited != nil {
			s.cfg.Exited()
		}
		s.forget(i, p)
		switch {
		case s.isStopping():
			return
		case !notify.IsClosed(s.ready):
			exit := earlyExitError{status: description, log: s.logs[i].path}
			if status == nil || *status != 0 { // killed by a signal, or failed
				exit.lastWords = s.logs[i].lastWords()
			}
			s.earlyExits <- exit
			return
		case p.faulted.Load(): // a fault has ended it, so it restarts without a backoff
		default:
			s.recordExit(label, status, fmt.Sprintf("process %s of the service exited unexpectedly: %s (%s)", label, description, filepath.Base(s.logs[i].path)))
			isFirstCrash := pause == minBackoff
			end := LogEnd(s.logs[i].path)
			if isFirstCrash && strings.Contains(end, "\n") { // the description already quotes a single line
				s.cfg.Logf("the end of its output:\n%s", end)
			}
			await(time.After(pause), s.stopping)
			pause = min(2*pause, maxBackoff)
		}
		var err error
		if p, err = s.start(i); err != nil {
			s.recordExit(label, nil, fmt.Sprintf("process %s of the service could not be restarted: %v", label, err))
			return
		}
	}
}

// await receives from c, and returns false if stopping is closed first.
func await[T any](c <-chan T, stopping <-chan struct{}) bool {
	select {
	case <-c:
		return true
	case <-stopping:
		return false
	}
}

// forget removes a process that has exited, and counts it if a fault ended it.
func (s *Service) forget(i int, p *process) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.processes[i] = nil
	s.generation++
	if p.faulted.Load() {
		s.faulted.ended.Add(1)
	}
	close(p.ended)
}

// LastOutput returns the last line that the first process wrote, made safe to print. If a library has only appended
// that line to an error, such as a link to its manual, it returns the error. Call it after the processes have exited.
func (s *Service) LastOutput() string {
	if len(s.logs) == 0 {
		return ""
	}
	last := s.logs[0].String()
	if hasFooter(last) {
		return s.logs[0].lastWords()
	}
	return inert(withoutRows(last), maxQuotedLine)
}

// Run blocks until all processes have exited after Stop. When ctx (the run's hard stop) is done,
// the remaining ones are killed.
func (s *Service) Run(ctx context.Context) error {
	cancelKill := context.AfterFunc(ctx, func() {
		s.recordExit("", nil, "the service did not exit in time after SIGTERM, and was killed")
		s.each((*process).Kill)
	})
	defer cancelKill()
	s.supervisors.Wait()
	return nil
}

// Stop sends SIGTERM to all processes. It may be called at any time, and more than once.
func (s *Service) Stop() {
	s.mu.Lock()
	if !s.isStopping() {
		close(s.stopping)
		s.generation++
	}
	s.mu.Unlock()
	s.each((*process).Terminate)
}

// MainThreads returns child.Tree.MainThreads for all instances.
func (s *Service) MainThreads() map[int]time.Duration {
	threads := map[int]time.Duration{}
	s.each(func(p *process) { maps.Copy(threads, p.MainThreads()) })
	return threads
}

// Close kills the remaining processes and closes the logs.
func (s *Service) Close() {
	s.Stop()
	s.each((*process).Kill)
	s.supervisors.Wait()
	for _, l := range s.logs {
		l.close()
	}
}

// running returns the running processes, and a number that changes whenever they do.
func (s *Service) running() (all []*process, generation int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.processes), func(p *process) bool { return p == nil }), s.generation
}

// each calls do for every running process.
func (s *Service) each(do func(*process)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.processes {
		if p != nil {
			do(p)
		}
	}
}

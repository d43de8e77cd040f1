package stack

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"spillway/internal/sys/child"
)

const (
	// stopGrace is how long a graceful shutdown may take before the server is killed. PostgreSQL
	// needs well under 1 s; RabbitMQ waits up to 5 s for clients of its management port, and needs
	// longer on a busy machine.
	stopGrace = 20 * time.Second
	// killGrace is how long killed processes may take to exit. One that waits for a busy disk exits
	// when the I/O completes.
	killGrace = 30 * time.Second
	// startAttempts bounds the retries with other ports. Only an unrelated process can take a
	// reserved port, which is rare.
	startAttempts = 3
)

// service runs one server: at most one process at a time.
type service struct {
	server       server
	data         *dataDir
	readyTimeout time.Duration // how long the server may take to become ready
	reserve      func(n int) (*reservation, error)
	onExit       func(Exit) // called when the server exits unexpectedly

	startStopMu sync.Mutex   // serialises starts and stops
	ports       *reservation // used only by firstStart, and by releasePorts at the end

	mu      sync.Mutex // guards the fields below
	process *process   // nil before the first start
	version string
}

// firstStart starts the server for the first time, on ports that it then keeps.
func (s *service) firstStart(ctx context.Context) error {
	s.startStopMu.Lock()
	defer s.startStopMu.Unlock()
	var err error
	for range startAttempts {
		s.ports.release()
		if s.ports, err = s.reserve(s.server.portCount()); err != nil {
			return err
		}
		if err = s.server.prepare(s.ports.ports); err != nil {
			return err
		}
		err = s.startAndWait(ctx)
		if err == nil || !slices.ContainsFunc(s.ports.ports, portTaken) { // on failure the server has exited, so a listener means that another process took the port
			return err
		}
	}
	return err
}

// start restarts a stopped server.
func (s *service) start(ctx context.Context) error {
	s.startStopMu.Lock()
	defer s.startStopMu.Unlock()
	if s.runningProcess() != nil {
		return nil
	}
	return s.startAndWait(ctx)
}

// startAndWait runs the setup if needed, starts the server and waits until it is ready. After an error, none
// of its processes is running.
func (s *service) startAndWait(ctx context.Context) error {
	if spec, needed := s.server.setup(); needed {
		if err := s.runToEnd(ctx, spec, fmt.Errorf("%w: setup", ErrNotReady)); err != nil {
			return s.withLogTail(err)
		}
	}
	p, err := s.launch(s.server.spec())
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.process = p
	s.mu.Unlock()
	version, err := s.waitReady(ctx, p)
	if err != nil {
		// Kill the server: one that has only just started could miss a graceful stop signal.
		return s.withLogTail(errors.Join(err, s.kill(p)))
	}
	s.mu.Lock()
	s.version = version
	s.mu.Unlock()
	go s.watch(p)
	return nil
}

// watch waits for a ready server to exit, and reports the exit if it was unexpected.
func (s *service) watch(p *process) {
	<-p.Done()
	if !p.stopRequested.Load() {
		s.onExit(Exit{Service: s.server.name(), Err: exitError(p)})
	}
}

func (s *service) launch(spec child.Program) (*process, error) {
	log, err := os.OpenFile(s.logPath(), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open the log of %s: %w", s.server.name(), err)
	}
	defer log.Close() // the child has its own copy
	return launch(s.server.name(), spec, log, s.data.lock)
}

func (s *service) logPath() string { return s.data.path(s.server.name() + ".log") }

// runToEnd runs a helper program to completion. If the program fails, the returned error wraps
// errFailed.
func (s *service) runToEnd(ctx context.Context, spec child.Program, errFailed error) error {
	p, err := s.launch(spec)
	if err != nil {
		return err
	}
	select {
	case <-p.Done():
		if err := p.Wait(); err != nil {
			return fmt.Errorf("%w: %w", errFailed, exitError(p))
		}
		return nil
	case <-ctx.Done():
		return errors.Join(context.Cause(ctx), s.kill(p))
	}
}

// waitReady probes the server until it responds, exits or times out. It returns the server's
// version.
func (s *service) waitReady(ctx context.Context, p *process) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, s.readyTimeout)
	defer cancel()
	tick := time.Tick(readyPoll)
	var a Addresses
	s.server.addresses(&a)
	for {
		version, err := probe(ctx, s.server.name(), a)
		if err == nil {
			err = s.server.verify(ctx)
		}
		if err == nil {
			return version, nil
		}
		select {
		case <-p.Done():
			return "", fmt.Errorf("%w: it exited (%w)", ErrNotReady, exitError(p))
		case <-ctx.Done():
			return "", fmt.Errorf("%w within %v: %w; last error: %w", ErrNotReady, s.readyTimeout, context.Cause(ctx), err)
		case <-tick:
		}
	}
}

// withLogTail adds the service's name and its log tail to an error.
func (s *service) withLogTail(err error) error {
	return fmt.Errorf("%s: %w\nthe end of its log:\n%s", s.server.name(), err, tail(s.logPath(), logTailLines))
}

// stop stops the server gracefully. A stopped server is not an error.
func (s *service) stop(ctx context.Context) error {
	s.startStopMu.Lock()
	defer s.startStopMu.Unlock()
	p := s.runningProcess()
	if p == nil {
		return nil
	}
	return s.shutDown(ctx, p)
}

// killIfRunning kills the server, for when its data is to be discarded. A stopped server is not an
// error.
func (s *service) killIfRunning() error {
	s.startStopMu.Lock()
	defer s.startStopMu.Unlock()
	if p := s.runningProcess(); p != nil {
		return s.kill(p)
	}
	return nil
}

// eval evaluates Erlang expressions on the server. The result goes to its log.
func (s *service) eval(ctx context.Context, expressions string) error {
	spec, ok := s.server.eval(expressions)
	if !ok {
		return fmt.Errorf("evaluate at %s: %w", s.server.name(), errors.ErrUnsupported)
	}
	return s.runToEnd(ctx, spec, fmt.Errorf("evaluate %s at %s", expressions, s.server.name()))
}

// releasePorts frees the ports. The server must not be started again.
func (s *service) releasePorts() { s.ports.release() }

// shutDown requests a graceful shutdown, and kills the server after stopGrace or when ctx ends.
func (s *service) shutDown(ctx context.Context, p *process) error {
	p.stopRequested.Store(true)
	_ = p.Signal(s.server.stopSignal()) // the supervisor may have exited already
	if p.exitsWithin(ctx, stopGrace) {
		return nil
	}
	return s.kill(p)
}

var errUnkillable = errors.New("still running after SIGKILL")

// kill makes the supervisor kill every process of the server, and waits until they have exited.
func (s *service) kill(p *process) error {
	p.stopRequested.Store(true)
	p.Kill()
	if p.exitsWithin(context.Background(), killGrace) {
		return nil
	}
	return fmt.Errorf("%s: %w", s.server.name(), errUnkillable)
}

// signal forwards a signal. SIGKILL, SIGSTOP and SIGCONT reach every process of the server.
func (s *service) signal(sig syscall.Signal) error {
	p := s.runningProcess()
	if p == nil {
		return fmt.Errorf("signal %v to %s: %w", sig, s.server.name(), os.ErrProcessDone)
	}
	switch sig {
	case syscall.SIGKILL:
		return s.kill(p)
	case syscall.SIGSTOP:
		return child.FreezeDescendants(p.PID())
	case syscall.SIGCONT:
		child.SignalDescendants(p.PID(), sig)
		return nil
	default:
		if endsServer(sig) {
			p.stopRequested.Store(true)
		}
		return p.Signal(sig)
	}
}

// runningProcess returns the process if there is a live one, else nil.
func (s *service) runningProcess() *process {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.process == nil || !s.process.alive() {
		return nil
	}
	return s.process
}

func (s *service) status() Status {
	st := Status{Service: s.server.name()}
	if p := s.runningProcess(); p != nil {
		st.Running, st.PID = true, p.PID()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	st.Version = s.version
	if p := s.process; !st.Running && p != nil && !p.alive() && !p.stopRequested.Load() {
		st.Died = exitError(p).Error()
	}
	return st
}

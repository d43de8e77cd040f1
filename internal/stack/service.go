package stack

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"sync"
	"syscall"
	"time"
)

const (
	// stopGrace is how long an orderly end may take. PostgreSQL needs well below 1 s here; RabbitMQ gives clients of its
	// management port 5 s before it ends, and may do so on a busy machine.
	stopGrace = 20 * time.Second
	// killGrace is how long the kernel may take to end killed processes. A process that waits for a busy disk ends when that has answered.
	killGrace = 30 * time.Second
	// startAttempts bounds how often other ports are tried. Only a stranger can take a reserved one, which is rare already.
	startAttempts = 3
)

// service runs one server: at most one process at a time.
type service struct {
	server  server
	data    *dataDir
	timeout time.Duration // bound for readiness
	reserve func(n int) (*reservation, error)
	died    func(Exit) // told when the server ends unasked

	operation sync.Mutex   // held for the length of a start or stop, so that they come one by one
	ports     *reservation // owned by first, and by close when all is over

	mu      sync.Mutex // guards the fields below
	process *process   // nil before the first start
	version string
}

// first starts the server for the first time, on ports that it keeps.
func (s *service) first(ctx context.Context) error {
	s.operation.Lock()
	defer s.operation.Unlock()
	var err error
	for range startAttempts {
		s.ports.release()
		if s.ports, err = s.reserve(s.server.portCount()); err != nil {
			return err
		}
		if err = s.server.prepare(s.ports.ports); err != nil {
			return err
		}
		if err = s.up(ctx); err == nil || !slices.ContainsFunc(s.ports.ports, portTaken) { // it has ended: whoever listens now is somebody else
			return err
		}
	}
	return err
}

// start brings a stopped server back.
func (s *service) start(ctx context.Context) error {
	s.operation.Lock()
	defer s.operation.Unlock()
	if s.running() != nil {
		return nil
	}
	return s.up(ctx)
}

// up sets up where needed, starts the server and waits until it is ready. After an error nothing of it runs.
func (s *service) up(ctx context.Context) error {
	if spec, needed := s.server.setup(); needed {
		if err := s.runToEnd(ctx, spec, fmt.Errorf("%w: set-up", ErrNotReady)); err != nil {
			return s.explain(err)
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
		// Not asked to end in order: its keeper may be so young that it would miss the signal.
		return s.explain(errors.Join(err, s.kill(p)))
	}
	s.mu.Lock()
	s.version = version
	s.mu.Unlock()
	go s.watch(p)
	return nil
}

// watch tells of a server that was ready and ends unasked. It ends with the process.
func (s *service) watch(p *process) {
	<-p.ended
	if !p.ordered.Load() {
		s.died(Exit{Service: s.server.name(), Err: endOf(p)})
	}
}

func (s *service) launch(spec childSpec) (*process, error) {
	log, err := os.OpenFile(s.logPath(), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return nil, fmt.Errorf("log of %s: %w", s.server.name(), err)
	}
	defer log.Close() // the child has its own copy
	return launch(s.server.name(), spec, log, s.data.lock)
}

func (s *service) logPath() string { return s.data.path(s.server.name() + ".log") }

// runToEnd runs a program beside the server, or before it; failed begins the error of one that does not end well.
func (s *service) runToEnd(ctx context.Context, spec childSpec, failed error) error {
	p, err := s.launch(spec)
	if err != nil {
		return err
	}
	select {
	case <-p.ended:
		if p.err != nil {
			return fmt.Errorf("%w: %w", failed, endOf(p))
		}
		return nil
	case <-ctx.Done():
		return errors.Join(context.Cause(ctx), s.kill(p))
	}
}

// waitReady asks until the server answers, ends, or the bound is reached.
func (s *service) waitReady(ctx context.Context, p *process) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	tick := time.Tick(readyPoll)
	var a Addresses
	s.server.addresses(&a)
	for {
		version, err := probe(ctx, s.server.name(), a)
		if err == nil {
			err = s.server.confirm(ctx)
		}
		if err == nil {
			return version, nil
		}
		select {
		case <-p.ended:
			return "", fmt.Errorf("%w: it ended (%w)", ErrNotReady, endOf(p))
		case <-ctx.Done():
			return "", fmt.Errorf("%w within %v: %w; last answer: %w", ErrNotReady, s.timeout, context.Cause(ctx), err)
		case <-tick:
		}
	}
}

var errEndedCleanly = errors.New("exit status 0")

// endOf says how a process ended. Code 128 + n is how a keeper passes on a server's end by signal n.
func endOf(p *process) error {
	var exit *exec.ExitError
	switch {
	case p.err == nil:
		return errEndedCleanly
	case errors.As(p.err, &exit) && exit.ExitCode() > 128:
		return fmt.Errorf("%w (%v)", p.err, syscall.Signal(exit.ExitCode()-128))
	default:
		return p.err
	}
}

// explain adds whose error it is, and the end of the log.
func (s *service) explain(err error) error {
	return fmt.Errorf("%s: %w\nthe end of its log:\n%s", s.server.name(), err, tail(s.logPath(), logTail))
}

// stop ends the server; one that does not run is no error.
func (s *service) stop(ctx context.Context) error {
	s.operation.Lock()
	defer s.operation.Unlock()
	p := s.running()
	if p == nil {
		return nil
	}
	return s.down(ctx, p)
}

// end kills the server, whose data nobody wants any more; one that does not run is no error.
func (s *service) end() error {
	s.operation.Lock()
	defer s.operation.Unlock()
	if p := s.running(); p != nil {
		return s.kill(p)
	}
	return nil
}

// eval evaluates Erlang expressions at the server. What they came to is in its log.
func (s *service) eval(ctx context.Context, expressions string) error {
	spec, ok := s.server.eval(expressions)
	if !ok {
		return fmt.Errorf("evaluate at %s: %w", s.server.name(), errors.ErrUnsupported)
	}
	return s.runToEnd(ctx, spec, fmt.Errorf("evaluate %s at %s", expressions, s.server.name()))
}

// release gives the ports back; the server must have stopped for good.
func (s *service) release() { s.ports.release() }

// down asks for an orderly end and forces one after the grace, or as soon as the context ends.
func (s *service) down(ctx context.Context, p *process) error {
	p.ordered.Store(true)
	_ = p.cmd.Process.Signal(s.server.stopSignal()) // gone already is as good
	if p.endsWithin(ctx, stopGrace) {
		return nil
	}
	return s.kill(p)
}

var errUnkillable = errors.New("still there after SIGKILL")

// kill has the keeper kill every process of the server, and waits until they are gone.
func (s *service) kill(p *process) error {
	p.ordered.Store(true)
	_ = p.lifeline.Close() // closed already is as good
	if p.endsWithin(context.Background(), killGrace) {
		return nil
	}
	return fmt.Errorf("%s: %w", s.server.name(), errUnkillable)
}

// signal passes one signal on. SIGKILL, SIGSTOP and SIGCONT reach every process of the server.
func (s *service) signal(sig syscall.Signal) error {
	p := s.running()
	if p == nil {
		return fmt.Errorf("signal %v to %s: %w", sig, s.server.name(), os.ErrProcessDone)
	}
	switch sig {
	case syscall.SIGKILL:
		return s.kill(p)
	case syscall.SIGSTOP:
		return freeze(p.pid())
	case syscall.SIGCONT:
		signalDescendants(p.pid(), sig)
		return nil
	default:
		if endsServer(sig) {
			p.ordered.Store(true)
		}
		return p.cmd.Process.Signal(sig)
	}
}

// running returns the process if there is a live one, else nil.
func (s *service) running() *process {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.process == nil || !s.process.alive() {
		return nil
	}
	return s.process
}

func (s *service) status() Status {
	st := Status{Service: s.server.name()}
	if p := s.running(); p != nil {
		st.Running, st.PID = true, p.pid()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	st.Version = s.version
	return st
}

package stack

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// State describes a registered stack: one that a supervisor process runs and that Attach can find.
// It contains credentials.
type State struct {
	PID       int       `json:"pid"` // process id of the supervisor
	StartedAt time.Time `json:"started_at"`
	EndsAt    time.Time `json:"ends_at,omitzero"` // when its TTL expires; zero for never
	Source    Source    `json:"source"`
	Suite     string    `json:"suite,omitempty"`
	Addresses Addresses `json:"addresses"`
	Services  []Status  `json:"services"`
	Problem   string    `json:"problem,omitempty"` // why the service states are unavailable; empty otherwise
	Runs      int       `json:"runs,omitempty"`    // see Occupancy
	Turns     int       `json:"turns,omitempty"`
}

// SuperviseOptions configure a supervisor. With the zero value it uses the default socket and runs
// until it is asked to stop.
type SuperviseOptions struct {
	Stack      Options
	TTL        time.Duration // time to live, after which the stack stops; 0 means no limit
	Socket     string        // control socket; empty means the one that Attach uses
	ParentPipe io.Reader     // the stack stops when this reaches EOF; may be nil. If it stops for another reason, the read stays blocked
	Ready      func(State)   // called once when all services are ready; may be nil
}

const (
	// socketName is the control socket in CacheDir.
	socketName = "stack.sock"
	// socketPathMax is Linux's limit on a socket path, less a margin for the terminating zero and
	// for other systems' shorter limit.
	socketPathMax = 100
	// handoverTimeout is how long a new supervisor waits for one that is shutting down.
	handoverTimeout = 3 * time.Second
	// requestTimeout bounds the reading of a request header, and shutdownTimeout the last responses
	// of an exiting supervisor. Only a hung client reaches them.
	requestTimeout  = time.Minute
	shutdownTimeout = 30 * time.Second
)

// managed is a stack that a supervisor can run: *Stack or *Compose.
type managed interface {
	disruptable
	logSource
	// Suite returns the Debian release of the servers; "" where it is not known.
	Suite() string
	// Close stops the servers and removes their data.
	Close(ctx context.Context) error
}

// Supervise starts a stack and serves its control socket until ctx ends, the TTL expires, the
// parent pipe closes or a client requests a shutdown. ErrAlreadyUp means that another supervisor has
// the socket.
func Supervise(ctx context.Context, o SuperviseOptions) error {
	if err := o.Stack.CheckRoot(); err != nil {
		return err
	}
	socket, err := socketPath(o.Socket)
	if err != nil {
		return err
	}
	lock, err := register(ctx, socket)
	if err != nil {
		return err
	}
	defer lock.Close()
	s, err := startManaged(ctx, &o.Stack)
	if err != nil {
		return err
	}
	sup := newSupervisor(s, o)
	// ctx has typically ended by the time of Close, which has its own timeouts.
	err = sup.serve(ctx, socket, o)
	closeErr := s.Close(context.WithoutCancel(ctx))
	// Free the socket and lock before responding, so that a client that sees the shutdown can start
	// the next stack at once.
	err = errors.Join(err, removeSocket(socket), lock.Close())
	sup.finish(closeErr)
	return errors.Join(err, closeErr)
}

// startManaged starts servers from the source that Pick returns, and stores that source in o.
func startManaged(ctx context.Context, o *Options) (managed, error) {
	picked, err := Pick(ctx, *o)
	if err != nil {
		return nil, err
	}
	fmt.Fprintf(o.progress(), "server source %s\n", picked)
	o.Source = picked.Source
	if o.Source == SourceCompose {
		return StartCompose(ctx, *o)
	}
	return Start(ctx, *o)
}

// socketPath returns the control socket's path, and creates its directory.
func socketPath(path string) (string, error) {
	if path == "" {
		cache, err := CacheDir()
		if err != nil {
			return "", err
		}
		path = filepath.Join(cache, socketName)
	}
	if len(path) > socketPathMax {
		return "", fmt.Errorf("control socket %s: path is longer than %d bytes; set XDG_CACHE_HOME to a shorter directory", path, socketPathMax)
	}
	return path, makeDir(filepath.Dir(path), callerAccount())
}

// register acquires the socket's lock file, which only one supervisor can hold. The error wraps
// ErrAlreadyUp if another supervisor keeps it for longer than handoverTimeout.
func register(ctx context.Context, socket string) (*os.File, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, handoverTimeout, ErrAlreadyUp)
	defer cancel()
	lock, err := waitLock(ctx, socket+".lock", func() {})
	if err != nil {
		return nil, fmt.Errorf("register the stack: %w", err)
	}
	if err := callerAccount().chown(lock.Name()); err != nil { // otherwise the caller could never again start a stack without sudo
		return nil, errors.Join(fmt.Errorf("register the stack: %w", err), lock.Close())
	}
	return lock, nil
}

// supervisor serves a stack's control socket. Its fields are set before it serves.
type supervisor struct {
	stack             managed
	source            Source
	startedAt         time.Time
	endsAt            time.Time
	shutdownRequested chan struct{} // shutdown request; capacity 1, further requests are dropped
	closed            chan struct{} // closed by finish
	closeErr          error         // result of closing the stack; valid once finish has closed the channel above
	server            *http.Server
	users             userQueue
	disrupted         sync.RWMutex // read-locked for each disruption, until it is reverted
}

func newSupervisor(s managed, o SuperviseOptions) *supervisor {
	sup := &supervisor{stack: s, source: o.Stack.Source, startedAt: time.Now(), shutdownRequested: make(chan struct{}, 1), closed: make(chan struct{})}
	if o.TTL > 0 {
		sup.endsAt = sup.startedAt.Add(o.TTL)
	}
	sup.server = &http.Server{Handler: sup.routes(), ReadHeaderTimeout: requestTimeout}
	return sup
}

// serve returns when it is time to close the stack. The socket stays open, so that the client that
// requested the shutdown gets its result.
func (s *supervisor) serve(ctx context.Context, socket string, o SuperviseOptions) error {
	listener, err := listenPrivately(ctx, socket)
	if err != nil {
		return err
	}
	failed := make(chan error, 1)
	go func() { failed <- s.server.Serve(listener) }()
	watchCtx, stopWatching := context.WithCancel(ctx)
	defer stopWatching()
	go printExits(o.Stack.progress(), s.stack.Exits(watchCtx))
	if o.Ready != nil {
		o.Ready(s.state(ctx))
	}
	var expired <-chan time.Time // nil, and so never ready, without a time to live
	if o.TTL > 0 {
		expired = time.After(o.TTL)
	}
	select {
	case <-ctx.Done():
	case <-expired:
	case <-onEOF(o.ParentPipe):
	case <-s.shutdownRequested:
	case err := <-failed:
		return fmt.Errorf("control socket: %w", err)
	}
	return nil
}

func printExits(w io.Writer, exits <-chan Exit) {
	for exit := range exits {
		fmt.Fprintf(w, "%v; %s\n", exit, DeathRemedy(exit.Service))
	}
}

// finish sends the shutdown result to waiting clients, and closes the socket.
func (s *supervisor) finish(closeErr error) {
	s.closeErr = closeErr
	close(s.closed)
	ctx, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
	defer cancel()
	_ = s.server.Shutdown(ctx) // a client that does not read its response must not block the exit
}

// listenPrivately replaces a stale socket with one that only the user who started spillway can
// access. This process holds the socket's lock, so the old socket has no listener.
func listenPrivately(ctx context.Context, socket string) (net.Listener, error) {
	if err := removeSocket(socket); err != nil {
		return nil, err
	}
	var config net.ListenConfig
	listener, err := config.Listen(ctx, "unix", socket)
	if err != nil {
		return nil, fmt.Errorf("control socket: %w", err)
	}
	if err := errors.Join(os.Chmod(socket, 0o600), callerAccount().chown(socket)); err != nil {
		return nil, errors.Join(fmt.Errorf("set the permissions of the control socket: %w", err), listener.Close())
	}
	listener.(*net.UnixListener).SetUnlinkOnClose(false) // by the time of Close, the next supervisor may have its socket there
	return listener, nil
}

func removeSocket(socket string) error {
	if err := os.Remove(socket); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("remove the old control socket: %w", err)
	}
	return nil
}

// onEOF returns a channel that is closed when the reader ends, or nil for a nil reader.
func onEOF(parentPipe io.Reader) <-chan struct{} {
	if parentPipe == nil {
		return nil
	}
	gone := make(chan struct{})
	go func() {
		_, _ = io.Copy(io.Discard, parentPipe) // an error counts as EOF
		close(gone)
	}()
	return gone
}

// state queries the services. A failure goes into State.Problem, so that the stack can still be
// found and stopped.
func (s *supervisor) state(ctx context.Context) State {
	services, err := s.stack.Status(ctx)
	state := State{
		PID: os.Getpid(), StartedAt: s.startedAt, EndsAt: s.endsAt, Source: s.source, Suite: s.stack.Suite(),
		Addresses: s.stack.Addresses(), Services: services,
	}
	state.Runs, state.Turns = s.users.countTurns()
	if err != nil {
		state.Problem = err.Error()
	}
	return state
}

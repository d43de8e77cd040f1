package workergroup

import (
	"encoding/gob"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"

	"spillway/internal/event"
	"spillway/internal/sys/child"
	"spillway/internal/sys/notify"
	"spillway/workers"
)

// process is the parent's handle to one worker process.
type process struct {
	cmd          *exec.Cmd
	stdin        io.Closer
	commands     *gob.Encoder // guarded by the slot's mutex
	stdout       io.ReadCloser
	stderr       child.Tail
	latestStatus Status // guarded by the slot's mutex

	reachedPoint chan struct{} // signals that the armed kill point was reached; only one is armed at a time
	exited       chan struct{} // closed when the process has exited
	exitErr      chan error    // receives the exit error
	killed       atomic.Bool   // killed deliberately
	reportedAt   atomic.Int64  // time of the last report or the start, on the run's clock
	consuming    atomic.Bool   // one of its workers has started consuming
	clockSet     chan struct{} // closed when the process has adopted the run's clock

	freezeMu sync.Mutex // held while suspending or resuming the process
	freezes  int        // number of faults that keep the process suspended; guarded by freezeMu
}

// startProcess starts a worker process.
func startProcess() (*process, error) {
	cmd, err := role.Command() // the caller stops it with kill or killOnPurpose
	if err != nil {
		return nil, err
	}
	c := &process{cmd: cmd, reachedPoint: make(chan struct{}, 1), exited: make(chan struct{}), exitErr: make(chan error, 1), clockSet: make(chan struct{})}
	c.cmd.Stderr = &c.stderr
	in, err := c.cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	read, write, err := os.Pipe() // not StdoutPipe, which Wait closes before all is read
	if err != nil {
		return nil, err
	}
	c.cmd.Stdout = write
	c.stdin = in
	c.commands = gob.NewEncoder(in)
	c.stdout = read
	ended, err := child.Start(c.cmd)
	_ = write.Close() // the child has its own copy
	if err != nil {
		_ = read.Close()
		return nil, err
	}
	go func() { c.exitErr <- <-ended; close(c.exited) }()
	return c, nil
}

// wait waits for the process to exit. It returns nil after a clean exit or a deliberate kill.
func (p *process) wait() error {
	err := <-p.exitErr
	_ = p.stdout.Close()
	_ = p.stdin.Close()
	if err == nil || p.killed.Load() {
		return nil
	}
	child.PanicIfCrashed(p.cmd, &p.stderr)
	return fmt.Errorf("%w: %w: %s", ErrDied, err, p.stderr.String())
}

func (p *process) kill() { _ = p.cmd.Process.Kill() } // the process may have exited already

func (p *process) killOnPurpose() {
	p.killed.Store(true)
	p.kill()
}

// killAtPoint kills a process that has reached the armed point. The process is blocked for good, so
// it is killed even if the caller that armed it has stopped waiting.
func (p *process) killAtPoint() {
	// The signal comes first, so that whoever sees the exit can tell why it happened.
	notify.Send(p.reachedPoint)
	p.killOnPurpose()
}

// processLinks observes the connections of a worker process.
type processLinks struct {
	event.NopConnObserver
	process *process
}

// ConnChanged implements event.LinkObserver. It marks the process as consuming once a worker has
// connected.
func (l processLinks) ConnChanged(e event.ConnState) {
	if e.Role == "worker" && e.Why == "" {
		l.process.consuming.Store(true)
	}
}

// slot holds one worker process at a time, and its replacement after it exits.
type slot struct {
	task Task

	mu           sync.Mutex
	current      *process       // nil between processes; guarded by mu
	faults       workers.Faults // guarded by mu
	exitedTotals Status         // sum over exited processes; guarded by mu
}

// occupy puts a new process into the slot, and sends it the task and the faults in force.
func (s *slot) occupy(c *process) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.current = c
	if err := c.commands.Encode(s.task); err != nil {
		return fmt.Errorf("send the task to a worker process: %w", err)
	}
	if s.faults != (workers.Faults{}) {
		return c.commands.Encode(command{Faults: &s.faults})
	}
	return nil
}

// vacate empties the slot, and keeps the counters of its process.
func (s *slot) vacate() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.exitedTotals.Limit.Now = 0 // only the latest process has one
	s.exitedTotals.Add(s.current.latestStatus)
	s.exitedTotals.Pool.Acquired, s.exitedTotals.Pool.Idle, s.exitedTotals.Pool.Max = 0, 0, 0 // the process's connections are closed
	s.current = nil
}

func (s *slot) process() *process {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.current
}

// setClock sends the clock's origin to the current process and stores it for later ones. It returns
// the current process, which may be nil.
func (s *slot) setClock(origin ClockOrigin) *process {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.task.ClockOrigin = origin
	if s.current != nil {
		_ = s.current.commands.Encode(command{Clock: &origin}) // fails only if the process has exited
	}
	return s.current
}

// send sends a command. Errors are ignored, because they mean that the process has exited.
func (s *slot) send(cmd command) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current != nil {
		_ = s.current.commands.Encode(cmd)
	}
}

func (s *slot) setFaults(faults workers.Faults) {
	s.mu.Lock()
	s.faults = faults
	s.mu.Unlock()
	s.send(command{Faults: &faults})
}

func (s *slot) setStatus(c *process, latest Status) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c.latestStatus = latest
}

func (s *slot) addTo(sum *Status) {
	s.mu.Lock()
	defer s.mu.Unlock()
	sum.Add(s.exitedTotals)
	if s.current != nil {
		sum.Add(s.current.latestStatus)
	}
}

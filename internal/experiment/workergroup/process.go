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
	"spillway/workers/service"
)

// process is one child.
type process struct {
	cmd      *exec.Cmd
	in       io.Closer
	commands *gob.Encoder // of the slot, which guards it
	out      io.ReadCloser
	words    child.Tail // of its standard error
	last     status     // what it told last; guarded by the slot

	arrived chan reached  // room for one: no more is armed than one
	over    chan struct{} // closed when it has ended
	ended   chan error    // how
	killed  atomic.Bool   // on purpose
	told    atomic.Int64  // when it told something last, or was started, an offset on the base
	works   atomic.Bool   // one of its workers takes deliveries, or has
	inTime  chan struct{} // closed when it goes by the clock as it was set

	freezing sync.Mutex // held to stop it, or to let it go on
	freezes  int        // faults that keep it from going on; guarded by freezing
}

// start starts a child.
func start() (*process, error) {
	cmd, err := role.Command() // it is killed by those who know whether that is on purpose
	if err != nil {
		return nil, err
	}
	c := &process{cmd: cmd, arrived: make(chan reached, 1), over: make(chan struct{}), ended: make(chan error, 1), inTime: make(chan struct{})}
	c.cmd.Stderr = &c.words
	in, err := c.cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	read, write, err := os.Pipe() // not StdoutPipe: Wait would close it before all was read
	if err != nil {
		return nil, err
	}
	c.cmd.Stdout = write
	c.in, c.commands, c.out = in, gob.NewEncoder(in), read
	ended, err := child.Start(c.cmd)
	if err == nil {
		go func() { c.ended <- <-ended; close(c.over) }()
	}
	_ = write.Close() // the child has its own
	if err != nil {
		_ = read.Close()
		return nil, err
	}
	return c, nil
}

// wait returns how the child ended: nil when it was told to, or was killed on purpose.
func (c *process) wait() error {
	err := <-c.ended
	_ = c.out.Close()
	_ = c.in.Close()
	if err == nil || c.killed.Load() {
		return nil
	}
	return fmt.Errorf("%w: %w: %s", ErrDied, err, c.words.String())
}

func (c *process) kill() { _ = c.cmd.Process.Kill() } // it may be gone already

func (c *process) killOnPurpose() {
	c.killed.Store(true)
	c.kill()
}

// reach kills the child, one of whose deliveries has come to the armed point: it does nothing any more, so that also holds when whoever armed it
// has given up waiting.
func (c *process) reach(r reached) {
	c.killOnPurpose()
	select {
	case c.arrived <- r:
	default: // one is there already
	}
}

// processLinks hears of the connections of a child.
type processLinks struct {
	event.NopLinks
	of *process
}

// Linked implements event.LinkObserver.
func (l processLinks) Linked(e event.Link) {
	if e.Role == "worker" && e.Why == "" {
		l.of.works.Store(true)
	}
}

// slot is the place of one process and, after its death, of the next one.
type slot struct {
	task Task

	mu     sync.Mutex
	now    *process        // nil while there is none; guarded by mu
	window *service.Shares // failure shares in place of the usual ones; guarded by mu
	gone   status          // of processes that are gone, added up; guarded by mu
}

func (s *slot) take(c *process) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now = c
	if err := c.commands.Encode(s.task); err != nil {
		return fmt.Errorf("give a worker process its task: %w", err)
	}
	if s.window != nil {
		return c.commands.Encode(command{Fail: s.window})
	}
	return nil
}

// leave empties the slot. What its process has told stays.
func (s *slot) leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.gone.add(&s.now.last)
	s.gone.Pool.Acquired, s.gone.Pool.Idle, s.gone.Pool.Max = 0, 0, 0 // closed with it
	s.now = nil
}

func (s *slot) process() *process {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.now
}

// set gives the clock's origin to the process, and to those after it. It returns the process; nil while there is none.
func (s *slot) set(origin ClockOrigin) *process {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.task.ClockOrigin = origin
	if s.now != nil {
		_ = s.now.commands.Encode(command{Clock: &origin}) // one that cannot be written is for a process that is gone
	}
	return s.now
}

// tell gives a command. One that cannot be written is for a process that is gone.
func (s *slot) tell(o command) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.now != nil {
		_ = s.now.commands.Encode(o)
	}
}

func (s *slot) fail(window *service.Shares) {
	s.mu.Lock()
	s.window = window
	s.mu.Unlock()
	s.tell(command{Fail: window, Heal: window == nil})
}

func (s *slot) setStatus(c *process, told status) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c.last = told
}

func (s *slot) addTo(sum *status) {
	s.mu.Lock()
	defer s.mu.Unlock()
	sum.add(&s.gone)
	if s.now != nil {
		sum.add(&s.now.last)
	}
}

func (s *status) add(o *status) {
	s.Simulated += o.Simulated
	s.Pool = s.Pool.Plus(o.Pool)
}

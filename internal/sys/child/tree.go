package child

import (
	"cmp"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"
)

// Program is what a Tree runs.
type Program struct {
	Path string   // if empty, the first of Args is looked up in PATH
	Args []string // including the program's name
	Dir  string   // working directory; "" is that of this process
	Env  []string // the complete environment; nil means that of this process
	// MayDaemonize lets the other processes run on if the first exits with status 0.
	MayDaemonize bool
}

// Tree is a program and all of its descendants. They run below a supervisor, a copy of this binary that
// adopts orphans, so that a process cannot escape with a new session or a double fork. The supervisor
// kills them if this process dies. The main function must call RunSupervisor if IsSupervisor.
type Tree struct {
	supervisor *os.Process
	parentPipe *os.File // closing it makes the supervisor kill the tree
	gone       chan struct{}
	err        error // valid once gone is closed

	mu      sync.Mutex
	freezes int // active Freeze calls; guarded by mu
}

// outputDelay bounds the wait for output from a process that the supervisor could not reach.
const outputDelay = time.Second

// StartTree starts a program, whose standard output and error go to output.
func StartTree(program Program, output io.Writer) (*Tree, error) {
	path, err := exec.LookPath(cmp.Or(program.Path, program.Args[0]))
	if err != nil {
		return nil, err
	}
	program.Path, program.Env = path, (&exec.Cmd{Env: program.Env}).Environ() // the last of two values counts
	cmd, err := supervisorRole.Command()
	if err != nil {
		return nil, err
	}
	cmd.Args = []string{string(supervisorRole)}
	return startSupervisor(cmd, request{Program: program}, output)
}

// startSupervisor starts cmd, sends it the request, and waits until it has tried to start the program.
func startSupervisor(cmd *exec.Cmd, r request, output io.Writer) (*Tree, error) {
	parentPipeEnd, parentPipe, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	reports, reportsEnd, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(err, parentPipeEnd.Close(), parentPipe.Close())
	}
	cmd.ExtraFiles = append([]*os.File{parentPipeEnd, reportsEnd}, cmd.ExtraFiles...)
	cmd.Stdout = output
	cmd.Stderr = output
	cmd.WaitDelay = outputDelay
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // no signal for this process or its group may reach the supervisor
	err = cmd.Start()
	_, _ = parentPipeEnd.Close(), reportsEnd.Close() // the supervisor has its own copies
	if err != nil {
		return nil, errors.Join(err, parentPipe.Close(), reports.Close())
	}
	t := &Tree{supervisor: cmd.Process, parentPipe: parentPipe, gone: make(chan struct{})}
	decoder := gob.NewDecoder(reports)
	var errno syscall.Errno
	err = errors.Join(gob.NewEncoder(parentPipe).Encode(r), decoder.Decode(&errno))
	if errno != 0 {
		err = errno
	}
	go func() {
		t.err = exitError(cmd.Wait(), decoder)
		_, _ = parentPipe.Close(), reports.Close() // their other ends are closed
		close(t.gone)
	}()
	if err != nil && r.Server == nil { // Wait reports the failure of a server
		t.Kill()
		<-t.gone
		return nil, fmt.Errorf("exec %s: %w", r.Program.Path, err)
	}
	return t, nil
}

// ExitError is the wait status of a program that has failed.
type ExitError struct{ syscall.WaitStatus }

// Error words the status as package exec does.
func (e ExitError) Error() string {
	if e.Signaled() {
		return fmt.Sprintf("signal: %v", e.Signal())
	}
	return fmt.Sprintf("exit status %d", e.ExitStatus())
}

// exitError reads the last report of a supervisor that has exited.
func exitError(supervisorErr error, reports *gob.Decoder) error {
	var status syscall.WaitStatus
	if err := reports.Decode(&status); err != nil {
		return fmt.Errorf("its supervisor process failed: %w", cmp.Or(supervisorErr, err))
	}
	if status != 0 {
		return ExitError{status}
	}
	return nil
}

// PID returns the process id of the supervisor.
func (t *Tree) PID() int { return t.supervisor.Pid }

// Done returns a channel that is closed when every process is gone.
func (t *Tree) Done() <-chan struct{} { return t.gone }

// Signal sends a signal to the supervisor. That of a server forwards it to the first process.
func (t *Tree) Signal(signal syscall.Signal) error { return t.supervisor.Signal(signal) }

// Wait waits until every process is gone. It returns nil if the program exited with status 0.
func (t *Tree) Wait() error {
	<-t.gone
	return t.err
}

// Kill makes the supervisor send SIGKILL to every process.
func (t *Tree) Kill() { _ = t.parentPipe.Close() } // it may be closed already

// Terminate makes the supervisor send SIGTERM to every process, and resume those that are frozen. Only
// the first call has an effect.
func (t *Tree) Terminate() { _ = t.supervisor.Signal(syscall.SIGTERM) } // the supervisor may have exited

// Freeze stops every process, and returns when none of them runs. If freezes overlap, the last
// call of resume counts. The error is os.ErrProcessDone if no process is left.
func (t *Tree) Freeze() (resume func(), err error) {
	t.mu.Lock()
	t.freezes++
	t.mu.Unlock()
	resume = func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.freezes--
		if t.freezes == 0 && t.alive() {
			SignalDescendants(t.supervisor.Pid, syscall.SIGCONT)
		}
	}
	if t.alive() {
		err = freeze(t.supervisor.Pid, held)
	}
	if !t.alive() {
		err = os.ErrProcessDone
	}
	if err != nil {
		resume()
		return nil, err
	}
	return resume, nil
}

// alive reports whether a process is left. It asks the supervisor first, whose pid may have been reused.
func (t *Tree) alive() bool {
	return t.supervisor.Signal(syscall.Signal(0)) == nil && len(children(t.supervisor.Pid)) > 0
}

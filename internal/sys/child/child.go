// Package child starts processes that exit when this one does. On Linux the kernel kills them. On
// every system, those that read their standard input see it close. A [Tree] also covers all
// descendants of a program. [Monitor] runs the command line itself in a child, to report its crash.
package child

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
)

// Start starts a command in its own process group, unless cmd.SysProcAttr is set. ended receives
// the result of cmd.Wait.
func Start(cmd *exec.Cmd) (ended <-chan error, err error) {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = attributes()
	}
	started := make(chan error, 1)
	waited := make(chan error, 1)
	go func() {
		// Linux sends the parent-death signal when the thread that started the child exits, so that
		// thread must outlive the child. The thread is never unlocked, and exits with this
		// goroutine.
		runtime.LockOSThread()
		err := cmd.Start()
		started <- err
		if err == nil {
			waited <- cmd.Wait()
		}
	}()
	return waited, <-started
}

// Run runs a command from exec.CommandContext in a new process group. It kills the group when the
// command exits, its context is done, or this process dies. To that end, the group leader is a
// shell that kills the group once its standard input closes.
func Run(cmd *exec.Cmd) error {
	leader := exec.CommandContext(context.Background(), "/bin/sh", "-c", "read -r line; kill -s KILL 0")
	leader.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	parentPipe, err := leader.StdinPipe()
	if err == nil {
		err = leader.Start()
	}
	if err != nil {
		return err
	}
	defer func() { _, _ = parentPipe.Close(), leader.Wait() }() // the leader kills itself too
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: leader.Process.Pid}
	cmd.Cancel = parentPipe.Close
	return cmd.Run()
}

// KillGroup kills a started command, all other members of its process group, and the descendants
// that have left the group but still have their parents.
func KillGroup(cmd *exec.Cmd) {
	if cmd.Process.Signal(syscall.SIGSTOP) == nil { // else it has exited, and its pid may have been reused
		killDescendants(cmd.Process.Pid)
	}
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // the processes may have exited already
}

// tailBytes is how much output a Tail keeps of the end, and of the start.
const tailBytes = 4096

// Tail keeps the end of what is written to it. It is safe for concurrent use; the zero value is empty.
type Tail struct {
	mu    sync.Mutex
	text  []byte
	start []byte // the first bytes that were cut from text, where a long stack trace has its cause
}

// Write implements io.Writer.
func (t *Tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text = append(t.text, p...)
	if excess := len(t.text) - tailBytes; excess > 0 {
		t.start = append(t.start, t.text[:min(excess, tailBytes-len(t.start))]...)
		t.text = append(t.text[:0], t.text[excess:]...)
	}
	return len(p), nil
}

// Lines returns what it has kept. The first line may lack its start.
func (t *Tail) Lines() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.Split(string(bytes.TrimSpace(t.text)), "\n")
}

// String returns the last line.
func (t *Tail) String() string {
	lines := t.Lines()
	return lines[len(lines)-1]
}

// exitCrashed is the exit code of a Go program after a panic or a fatal error. No role returns it.
const exitCrashed = 2

// PanicIfCrashed panics with the output of a role's process if that has crashed, so that a bug ends
// the command in whichever process it is. The process must have exited.
func PanicIfCrashed(cmd *exec.Cmd, stderr *Tail) {
	if cmd.ProcessState.ExitCode() != exitCrashed {
		return
	}

	stderr.mu.Lock()
	defer stderr.mu.Unlock()
	gap := ""
	if len(stderr.start) == tailBytes {
		gap = "\n...\n"
	}
	panic(fmt.Sprintf("the process %q crashed:\n%s%s%s", strings.Join(cmd.Args, " "), stderr.start, gap, stderr.text))
}

// Role is a task for which this binary starts a copy of itself. It is passed in the environment, so
// that no command-line argument can select it.
type Role string

// variable returns the environment variable that selects the role if it is not empty.
func (r Role) variable() string { return "SPILLWAY_" + strings.ToUpper(string(r)) + "_PROCESS" }

// IsCurrent reports whether this process was started for the role.
func (r Role) IsCurrent() bool { return os.Getenv(r.variable()) != "" }

// Command returns a command that starts a process for the role, whose name appears in process
// listings. The caller is responsible for stopping it.
func (r Role) Command() (*exec.Cmd, error) {
	executable, err := os.Executable()
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(context.Background(), executable)
	cmd.Args, cmd.Env = []string{"spillway", string(r)}, append(environment(), r.variable()+"=1")
	return cmd, nil
}

// environment returns the variables that a copy of this binary inherits: those for the Go runtime,
// for certificates, and for PostgreSQL, since it connects to the same database. It gets no other
// secrets.
func environment() (kept []string) {
	for _, v := range os.Environ() {
		name, _, _ := strings.Cut(v, "=")
		switch name {
		case "PATH", "HOME", "TMPDIR", "LANG", "TZ", "GOMAXPROCS", "GOGC", "GODEBUG", "GOMEMLIMIT", "GOTRACEBACK", "SSL_CERT_FILE", "SSL_CERT_DIR":
			kept = append(kept, v)
		default:
			if strings.HasPrefix(name, "PG") {
				kept = append(kept, v)
			}
		}
	}
	return kept
}

// firstInheritedFD is the first file descriptor after the three standard streams.
const firstInheritedFD = 3

// CloseInheritedOnExec keeps inherited file descriptors, other than the standard streams, from
// leaking to child processes. A shell passes down pipes and locks (`3>&1`, `flock`), which a server
// that outlives its caller would hold for as long as it runs. Call it before starting any process;
// descriptors passed explicitly still reach the child. It does nothing on a system without /dev/fd.
func CloseInheritedOnExec() {
	open, _ := os.ReadDir("/dev/fd") // a partial listing is still useful
	for _, entry := range open {
		if fd, err := strconv.Atoi(entry.Name()); err == nil && fd >= firstInheritedFD {
			syscall.CloseOnExec(fd) // the listing's own descriptor is already closed, which is harmless
		}
	}
}

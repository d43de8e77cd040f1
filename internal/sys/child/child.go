// Package child starts processes that end with this one: the kernel ends them where it can (Linux), and the end of their input does
// everywhere, for those that read it. It knows nothing of what they do.
package child

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
)

// Start starts a command in a process group of its own, unless it says otherwise by its attributes. ended gives how it ended, once.
func Start(cmd *exec.Cmd) (ended <-chan error, err error) {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = attributes()
	}
	started, over := make(chan error, 1), make(chan error, 1)
	go func() {
		// The thread that starts a child must outlive it, since the child's death signal follows it (Linux). So the thread belongs
		// to the goroutine that waits: never unlocked, it ends with it.
		runtime.LockOSThread()
		err := cmd.Start()
		started <- err
		if err == nil {
			over <- cmd.Wait()
		}
	}()
	return over, <-started
}

// Run runs a command of exec.CommandContext in a new process group, and kills that group when the command ends, its context
// ends, or this process dies. For that the leader of the group is a shell that waits for the end of its input.
func Run(cmd *exec.Cmd) error {
	leader := exec.CommandContext(context.Background(), "/bin/sh", "-c", "read -r line; kill -s KILL 0")
	leader.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	lifeline, err := leader.StdinPipe()
	if err == nil {
		err = leader.Start()
	}
	if err != nil {
		return err
	}
	defer func() { _, _ = lifeline.Close(), leader.Wait() }() // it kills itself, too
	cmd.SysProcAttr, cmd.Cancel = &syscall.SysProcAttr{Setpgid: true, Pgid: leader.Process.Pid}, lifeline.Close
	return cmd.Run()
}

// KillGroup ends a started command and all that it has started, unless they have left its process group.
func KillGroup(cmd *exec.Cmd) { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) } // they may be gone already

// tailBytes is how much of a process's last words is kept.
const tailBytes = 4096

// Tail keeps the end of what is written to it. It is safe for concurrent use; the zero value is empty.
type Tail struct {
	mu   sync.Mutex
	text []byte
}

// Write implements io.Writer.
func (t *Tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text = append(t.text, p...)
	if over := len(t.text) - tailBytes; over > 0 {
		t.text = append(t.text[:0], t.text[over:]...)
	}
	return len(p), nil
}

// String returns the last line.
func (t *Tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	text := bytes.TrimSpace(t.text)
	return string(text[bytes.LastIndexByte(text, '\n')+1:])
}

// Role is what this binary does in a process of its own, for another process of it. The environment says so, and no argument that a user could give.
type Role string

// variable marks a process that has the role; its value says nothing.
func (r Role) variable() string { return "SPILLWAY_" + strings.ToUpper(string(r)) + "_PROCESS" }

// IsOurs reports whether this process was started for the role.
func (r Role) IsOurs() bool { return os.Getenv(r.variable()) != "" }

// Command returns what starts a process for the role. A list of processes shows the role's name. When it is to end, its maker knows.
func (r Role) Command() (*exec.Cmd, error) {
	executable, err := os.Executable()
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(context.Background(), executable)
	cmd.Args, cmd.Env = []string{"spillway", string(r)}, append(environment(), r.variable()+"=1")
	return cmd, nil
}

// environment is what a child of this binary gets of our environment: what the runtime, the certificates and PostgreSQL's own
// variables ask for, since the child connects to the same database by the same address. Of other secrets it gets none.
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

// firstInherited is the first descriptor after the three standard streams, which every program expects.
const firstInherited = 3

// KeepInherited keeps what this process was given open beside its standard streams from all that it starts. A shell hands down
// pipes and locks (`3>&1`, `flock`), and a server that outlives its caller would hold them for as long as it runs. Call it before
// anything is started; what a child is given on purpose still reaches it. Where the system does not list descriptors nothing happens.
func KeepInherited() {
	open, _ := os.ReadDir("/dev/fd") // what could be read counts
	for _, entry := range open {
		if fd, err := strconv.Atoi(entry.Name()); err == nil && fd >= firstInherited {
			syscall.CloseOnExec(fd) // the one that listed them is closed already, which is as good
		}
	}
}

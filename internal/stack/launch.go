package stack

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sync/atomic"
	"syscall"
	"time"

	"spillway/internal/sys/child"
)

// process is a running server together with its keeper, the parent process that supervises it (see
// RunChild).
type process struct {
	cmd           *exec.Cmd
	lifeline      *os.File      // write end of a pipe; closing it makes the keeper kill the server
	stopRequested atomic.Bool   // the exit is expected
	exited        chan struct{} // closed when the process is gone and reaped
	err           error         // exit status; read only after exited is closed
}

// launch starts this program as the keeper of a server, in its own session, so that Ctrl-C reaches
// only spillway. Output goes to log. The keeper inherits lock and holds it open until it
// exits.
func launch(name string, spec childSpec, log, lock *os.File) (*process, error) {
	executable, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find this executable: %w", err)
	}
	encoded, err := json.Marshal(spec)
	if err != nil {
		return nil, fmt.Errorf("encode the spec of %s: %w", name, err)
	}
	read, write, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("create the lifeline pipe for %s: %w", name, err)
	}
	defer read.Close()
	cmd := &exec.Cmd{
		Path:        executable,
		Args:        []string{"keeper", name},
		Env:         []string{childVariable + "=" + string(encoded)},
		Stdout:      log,
		Stderr:      log,
		ExtraFiles:  []*os.File{read, lock},
		SysProcAttr: &syscall.SysProcAttr{Setsid: true},
	}
	ended, err := child.Start(cmd)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start the keeper of %s: %w", name, err), write.Close())
	}
	p := &process{cmd: cmd, lifeline: write, exited: make(chan struct{})}
	go p.wait(ended)
	return p, nil
}

func (p *process) wait(ended <-chan error) {
	p.err = <-ended
	_ = p.lifeline.Close() // the reader has exited
	close(p.exited)
}

func (p *process) pid() int { return p.cmd.Process.Pid }

func (p *process) alive() bool {
	select {
	case <-p.exited:
		return false
	default:
		return true
	}
}

// exitsWithin waits up to d for the process to exit, and reports whether it did.
func (p *process) exitsWithin(ctx context.Context, d time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	select {
	case <-p.exited:
		return true
	case <-ctx.Done():
		return false
	}
}

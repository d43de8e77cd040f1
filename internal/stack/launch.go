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

// process is one keeper and, through it, a server.
type process struct {
	cmd      *exec.Cmd
	lifeline *os.File      // write end; closing it has the keeper kill the server
	ordered  atomic.Bool   // somebody asked it to end
	ended    chan struct{} // closed when the process is gone and reaped
	err      error         // how it ended; read after ended only
}

// launch starts this program as the keeper of a server, in a session of its own, so that Ctrl-C on the terminal reaches
// spillway alone. Output goes to log; held is a file that the keeper has open for as long as it lives.
func launch(name string, spec childSpec, log, held *os.File) (*process, error) {
	executable, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find this program: %w", err)
	}
	orders, err := json.Marshal(spec)
	if err != nil {
		return nil, fmt.Errorf("orders for %s: %w", name, err)
	}
	read, write, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("lifeline for %s: %w", name, err)
	}
	defer read.Close()
	cmd := &exec.Cmd{
		Path:        executable,
		Args:        []string{"keeper", name},
		Env:         []string{childVariable + "=" + string(orders)},
		Stdout:      log,
		Stderr:      log,
		ExtraFiles:  []*os.File{read, held},
		SysProcAttr: &syscall.SysProcAttr{Setsid: true},
	}
	ended, err := child.Start(cmd)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start the keeper of %s: %w", name, err), write.Close())
	}
	p := &process{cmd: cmd, lifeline: write, ended: make(chan struct{})}
	go p.wait(ended)
	return p, nil
}

func (p *process) wait(ended <-chan error) {
	p.err = <-ended
	_ = p.lifeline.Close() // nobody is left to read it
	close(p.ended)
}

func (p *process) pid() int { return p.cmd.Process.Pid }

func (p *process) alive() bool {
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// endsWithin waits for the end of the process, and reports whether it came in time.
func (p *process) endsWithin(ctx context.Context, d time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	select {
	case <-p.ended:
		return true
	case <-ctx.Done():
		return false
	}
}

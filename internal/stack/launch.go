package stack

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"spillway/internal/sys/child"
	"spillway/internal/sys/notify"
)

// process is a running server or helper program, with its descendants.
type process struct {
	*child.Tree

	stopRequested atomic.Bool // the exit is expected
}

// launch starts a program under the servers' account. See child.StartServer.
func launch(name string, program child.Program, log, lock *os.File) (*process, error) {
	owner := serverAccount()
	tree, err := child.StartServer(program, child.Server{Name: name, UID: owner.uid, GID: owner.gid}, log, lock)
	if err != nil {
		return nil, fmt.Errorf("start the supervisor of %s: %w", name, err)
	}
	return &process{Tree: tree}, nil
}

func (p *process) alive() bool { return !notify.IsClosed(p.Done()) }

// exitsWithin waits up to d for the process to exit, and reports whether it did.
func (p *process) exitsWithin(ctx context.Context, d time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	select {
	case <-p.Done():
		return true
	case <-ctx.Done():
		return false
	}
}

// exitError describes how a process exited. As in a shell, signal n counts as status 128 + n.
func exitError(p *process) error {
	err := p.Wait()
	exit, ok := errors.AsType[child.ExitError](err)
	if err != nil && !ok {
		return errors.Unwrap(err) // how the supervisor itself exited
	}
	code := exit.ExitStatus()
	if exit.Signaled() {
		code = 128 + int(exit.Signal())
	}
	if code > 128 {
		return fmt.Errorf("exit status %d (%v)", code, syscall.Signal(code-128))
	}
	return fmt.Errorf("exit status %d", code)
}

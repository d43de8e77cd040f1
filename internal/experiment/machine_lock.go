package experiment

import (
	"context"
	"fmt"
	"io"
	"time"

	"spillway/internal/console"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/stack"
)

// MachineLock keeps other comparisons from running on this machine. A command keeps it until it ends,
// so that it does not queue again between its steps, such as a gate's builds and its runs. The zero
// value is not held.
type MachineLock struct {
	held io.Closer
}

// Acquire waits until no other comparison runs on this machine. It does nothing if l is held.
func (l *MachineLock) Acquire(ctx context.Context, p *console.Panel, command string) error {
	if l.held != nil {
		return nil
	}
	lock, err := stack.LockMachine(ctx, command, func(wait stack.MachineWait) { p.Logf("%s", describeMachineWait(wait, time.Now())) })
	if err != nil {
		return RunError(ctx, exit.Environment(err))
	}
	l.held = lock
	return nil
}

// Release releases the lock, if it is held.
func (l *MachineLock) Release() {
	if l.held != nil {
		_ = l.held.Close() // the exit releases it in any case
		l.held = nil
	}
}

func describeMachineWait(wait stack.MachineWait, now time.Time) string {
	holder := "another program holds this machine's lock"
	if h := wait.Holder; h.PID != 0 {
		since := h.HeldSince.In(now.Location()).Format(time.TimeOnly)
		holder = fmt.Sprintf("spillway %s (pid %d, in %s) has held this machine's lock since %s (%s)",
			h.Command, h.PID, h.Dir, since, now.Sub(h.HeldSince).Round(time.Second))
	}
	return fmt.Sprintf("waiting: %s; this command is number %d in the queue", result.Plain(holder), wait.Place)
}

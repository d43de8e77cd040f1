package cli

import (
	"context"
	"fmt"
	"time"

	"spillway/internal/console"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/stack"
)

// lockMachine waits until no other comparison runs on this machine. The command keeps the lock until
// it ends, so that it does not queue again between its steps, such as a gate's builds and its runs.
func (a *app) lockMachine(ctx context.Context, p *console.Panel, command string) error {
	if a.machineLock != nil {
		return nil
	}
	lock, err := stack.LockMachine(ctx, command, func(wait stack.MachineWait) { p.Logf("%s", describeMachineWait(wait, time.Now())) })
	if err != nil {
		return runError(ctx, exit.Environment(err))
	}
	a.machineLock = lock
	return nil
}

func (a *app) unlockMachine() {
	if a.machineLock != nil {
		_ = a.machineLock.Close() // the exit releases it in any case
		a.machineLock = nil
	}
}

func describeMachineWait(wait stack.MachineWait, now time.Time) string {
	holder := "an earlier version of spillway or a script holds this machine's lock"
	if h := wait.Holder; h.PID != 0 {
		since := h.HeldSince.In(now.Location()).Format(time.TimeOnly)
		holder = fmt.Sprintf("spillway %s (pid %d, in %s) has held this machine's lock since %s (%s)", h.Command, h.PID, h.Dir, since, now.Sub(h.HeldSince).Round(time.Second))
	}
	return fmt.Sprintf("waiting: %s; this command is number %d in the queue", result.Plain(holder), wait.Place)
}

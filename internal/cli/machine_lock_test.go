package cli

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"spillway/internal/result"
	"spillway/internal/stack"
	"spillway/internal/testutil/must"
)

func TestDescribeMachineWait(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.FixedZone("", 3600))
	holder := stack.MachineUser{Command: "gate", PID: 41, Dir: "/src/a\x1b[2J", HeldSince: now.Add(-90 * time.Second).UTC()}
	for want, wait := range map[string]stack.MachineWait{
		`waiting: spillway gate (pid 41, in /src/a\x1b[2J) has held this machine's lock since 11:58:30 (1m30s); this command is number 2 in the queue`: {Holder: holder, Place: 2},
		"waiting: an earlier version of spillway or a script holds this machine's lock; this command is number 1 in the queue":                         {Place: 1},
	} {
		if got := describeMachineWait(wait, now); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// It is not parallel, because it sets TMPDIR.
func TestLockMachine_keepsTheLockBetweenSteps(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	a := &app{stdout: io.Discard, getenv: func(string) string { return "" }}
	p := a.newPanel(true)
	defer p.Close()
	must.Do(t, a.lockMachine(t.Context(), p, "gate"))
	must.Do(t, a.lockMachine(canceled(t), p, "gate")) // any wait would fail

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var holder string
	next := must.Get(stack.LockMachine(ctx, "sweep", func(wait stack.MachineWait) {
		holder = wait.Holder.Command
		a.unlockMachine()
	}))(t)
	must.Do(t, next.Close())
	if holder != "gate" {
		t.Errorf("the next command waited for %q, want gate", holder)
	}
}

// It is not parallel, because it sets TMPDIR.
func TestLockMachine_endsWithTheCommand(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	if code, _, errs := runCommand(t, "", "search", "steady", "--uri", "invalid", "-o", t.TempDir()); code != result.ExitUsage {
		t.Fatalf("exit %d, want the error of the address: %s", code, errs)
	}
	must.Get(os.Stat(filepath.Join(dir, "spillway-machine.lock")))(t)
	lock := must.Get(stack.LockMachine(canceled(t), "sweep", func(stack.MachineWait) {}))(t) // any wait would fail
	must.Do(t, lock.Close())
}

package experiment

import (
	"context"
	"io"
	"testing"
	"time"

	"spillway/internal/console"
	"spillway/internal/stack"
	"spillway/internal/testutil/must"
)

func TestDescribeMachineWait(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.FixedZone("", 3600))
	holder := stack.MachineUser{Command: "gate", PID: 41, Dir: "/src/a\x1b[2J", HeldSince: now.Add(-90 * time.Second).UTC()}
	for want, wait := range map[string]stack.MachineWait{
		`waiting: spillway gate (pid 41, in /src/a\x1b[2J) has held this machine's lock since 11:58:30 (1m30s); this command is number 2 in the queue`: {Holder: holder, Place: 2},
		"waiting: another program holds this machine's lock; this command is number 1 in the queue":                                                    {Place: 1},
	} {
		if got := describeMachineWait(wait, now); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// It is not parallel, because it sets TMPDIR.
func TestMachineLock_keepsTheLockBetweenSteps(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	var lock MachineLock
	p := console.NewPanel(console.PanelOptions{Out: io.Discard})
	defer p.Close()
	canceled, cancelNow := context.WithCancel(t.Context())
	cancelNow()
	must.Do(t, lock.Acquire(t.Context(), p, "gate"))
	must.Do(t, lock.Acquire(canceled, p, "gate")) // any wait would fail

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var holder string
	next := must.Get(stack.LockMachine(ctx, "sweep", func(wait stack.MachineWait) {
		holder = wait.Holder.Command
		lock.Release()
	}))(t)
	must.Do(t, next.Close())
	if holder != "gate" {
		t.Errorf("the next command waited for %q, want gate", holder)
	}
}

package stack

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"spillway/internal/testutil/must"
)

// contender is a call of lockMachineIn in progress.
type contender struct {
	waits  chan MachineWait
	done   chan struct{} // closed once lock and err are set
	lock   io.Closer
	err    error
	cancel func()
}

func contend(t *testing.T, dir, command string) *contender {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	c := &contender{waits: make(chan MachineWait, 64), done: make(chan struct{}), cancel: cancel}
	go func() {
		defer close(c.done)
		c.lock, c.err = lockMachineIn(ctx, dir, command, func(wait MachineWait) { c.waits <- wait })
	}()
	t.Cleanup(func() {
		cancel()
		<-c.done
		if c.lock != nil {
			_ = c.lock.Close() // the test may have closed it
		}
	})
	return c
}

// awaitPlace returns once the contender has reported a holder and a place.
func (c *contender) awaitPlace(t *testing.T, holder string, place int) MachineWait {
	t.Helper()
	for {
		select {
		case wait := <-c.waits:
			if wait.Holder.Command == holder && wait.Place == place {
				return wait
			}
		case <-c.done:
			t.Fatalf("the wait ended (error %v), want place %d behind %q", c.err, place, holder)
		}
	}
}

func (c *contender) awaitLock(t *testing.T) io.Closer {
	t.Helper()
	<-c.done
	must.Do(t, c.err)
	return c.lock
}

func TestLockMachine_servesInOrderOfArrival(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	holder := "gate"
	lock := contend(t, dir, holder).awaitLock(t)
	commands := []string{"sweep", "plan", "search", "compare"}
	var queue []*contender
	for i, command := range commands {
		queue = append(queue, contend(t, dir, command))
		queue[i].awaitPlace(t, holder, i+1)
	}
	for i, command := range commands {
		must.Do(t, lock.Close())
		late := contend(t, dir, "late") // it finds the flock free
		lock = queue[i].awaitLock(t)
		late.awaitPlace(t, command, len(commands)-i)
		late.cancel()
		<-late.done
		if !errors.Is(late.err, context.Canceled) {
			t.Fatalf("a cancelled wait gives %v", late.err)
		}
	}
	must.Do(t, lock.Close())
	if left := must.Get(os.ReadDir(dir))(t); len(left) != 1 || left[0].Name() != machineLockName {
		t.Errorf("left %v, want only the lock file", left)
	}
}

func TestLockMachine_namesTheHolder(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	start := time.Now()
	contend(t, dir, "gate").awaitLock(t)
	end := time.Now()
	holder := contend(t, dir, "sweep").awaitPlace(t, "gate", 1).Holder
	if holder.PID != os.Getpid() || holder.Dir != must.Get(os.Getwd())(t) || holder.HeldSince.Before(start) || holder.HeldSince.After(end) {
		t.Errorf("holder %+v, want this process, between %v and %v", holder, start, end)
	}
}

// The kernel closes the files of a killed process, and nobody removes them.
func TestLockMachine_passesKilledProcesses(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	holder := contend(t, dir, "gate").awaitLock(t).(*machineLock)
	waiter := must.Get(takeTicket(dir, MachineUser{Command: "sweep", PID: 1}))(t)
	waiter.touch(time.Now().Add(time.Hour))
	last := contend(t, dir, "plan")
	last.awaitPlace(t, "gate", 2)
	must.Do(t, waiter.file.Close())
	last.awaitPlace(t, "gate", 1)
	must.Do(t, errors.Join(holder.file.Close(), holder.ticket.file.Close()))
	own := last.awaitLock(t).(*machineLock).ticket.path
	if left := listTickets(dir); !slices.Equal(left, []string{own}) {
		t.Errorf("tickets %v, want only %s", left, own)
	}
}

func TestLockMachine_passesSuspendedWaiter(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	suspended := must.Get(takeTicket(dir, MachineUser{Command: "sweep", PID: 1}))(t)
	defer suspended.close()
	suspended.touch(time.Now().Add(-ticketIdleMax))
	holder := contend(t, dir, "gate").awaitLock(t).(*machineLock)
	holder.ticket.touch(time.Now().Add(-time.Hour)) // a holder does not poll

	suspended.touch(time.Now().Add(time.Hour))
	if wait := readQueue(listTickets(dir), suspended.path); wait.Holder.Command != "gate" || wait.Place != 1 {
		t.Errorf("after it resumes: %+v, want place 1 behind gate", wait)
	}
	contend(t, dir, "plan").awaitPlace(t, "gate", 2)
}

// A script takes only the flock.
func TestLockMachine_excludesScripts(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path := filepath.Join(dir, "spillway-machine.lock")
	script := must.Get(tryLock(path))(t)
	waiter := contend(t, dir, "gate")
	waiter.awaitPlace(t, "", 1)
	must.Do(t, script.Close())
	waiter.awaitLock(t)
	if _, err := tryLock(path); !errors.Is(err, errLocked) {
		t.Errorf("a script gets %v, want %v", err, errLocked)
	}
}

// A read-only file simulates another user's file.
func TestLockMachine_sharedByUsers(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	first := contend(t, dir, "gate").awaitLock(t).(*machineLock)
	for _, path := range []string{first.file.Name(), first.ticket.path} {
		if mode := must.Get(os.Stat(path))(t).Mode(); mode != 0o644 {
			t.Errorf("%s has mode %v, want all to read it", path, mode)
		}
		must.Do(t, os.Chmod(path, 0o444))
	}
	second := contend(t, dir, "sweep")
	second.awaitPlace(t, "gate", 1)
	must.Do(t, first.Close())
	second.awaitLock(t)
}

func TestWaitReporter_reportsChangesAndReminds(t *testing.T) {
	t.Parallel()
	start := time.Now()
	var reported bool
	r := &waitReporter{onWait: func(MachineWait) { reported = true }, namedAt: start}
	holder := MachineUser{Command: "gate", PID: 41}
	for _, step := range []struct {
		name   string
		second int
		wait   MachineWait
		want   bool
	}{
		{"the start", 0, MachineWait{holder, 2}, true},
		{"no change", 59, MachineWait{holder, 2}, false},
		{"a reminder", 60, MachineWait{holder, 2}, true},
		{"another place", 61, MachineWait{holder, 1}, true},
		{"a handover", 62, MachineWait{Place: 1}, false},
		{"a holder without a ticket", 63, MachineWait{Place: 1}, true},
	} {
		reported = false
		r.update(step.wait, start.Add(time.Duration(step.second)*time.Second))
		if reported != step.want {
			t.Errorf("%s: reported is %v, want %v", step.name, reported, step.want)
		}
	}
}

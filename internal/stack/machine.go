package stack

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"
)

// The machine's lock has two parts in $TMPDIR. A flock on machineLockName excludes all others,
// including the releases that know no queue. Tickets (ticket.go) decide who may try it next.
const machineLockName = "spillway-machine.lock"

const (
	// waitReminder is the interval at which an unchanged wait is reported again.
	waitReminder = time.Minute
	// handoverGrace is how long a lock without a known holder is assumed to be changing hands.
	handoverGrace = 10 * lockPoll
)

// MachineUser is a command that holds the machine's lock or waits for it. Every user of the machine
// can read it.
type MachineUser struct {
	Command   string    `json:"command"` // its name, without arguments, which may be secret
	PID       int       `json:"pid"`
	Dir       string    `json:"dir"`                 // its working directory
	HeldSince time.Time `json:"held_since,omitzero"` // zero while it waits
}

// MachineWait is the state of a command that waits for the machine's lock.
type MachineWait struct {
	Holder MachineUser // zero if the holder has no ticket, like a script
	Place  int         // in the queue; 1 is next
}

// LockMachine acquires the machine-wide lock for measurements that must run alone. Commands get it
// in order of arrival. Closing the result, or exiting, releases it. onWait is called when a wait
// begins or changes, and then every waitReminder.
func LockMachine(ctx context.Context, command string, onWait func(MachineWait)) (io.Closer, error) {
	lock, err := lockMachineIn(ctx, os.TempDir(), command, onWait)
	if errors.Is(err, os.ErrPermission) {
		err = fmt.Errorf("%w; have its owner delete it, or set TMPDIR to another directory", err)
	}
	return lock, err
}

func lockMachineIn(ctx context.Context, dir, command string, onWait func(MachineWait)) (io.Closer, error) {
	workDir, _ := os.Getwd() // without it, the pid still names the command
	own, err := takeTicket(dir, MachineUser{Command: command, PID: os.Getpid(), Dir: workDir})
	if err != nil {
		return nil, fmt.Errorf("join the queue for the machine's lock: %w", err)
	}
	file, err := awaitTurn(ctx, dir, own, &waitReporter{onWait: onWait, namedAt: time.Now()})
	if err != nil {
		return nil, errors.Join(err, own.close())
	}
	_ = file.Chmod(0o644) // lets other users lock the file; fails only if another user owns it, who has already set this mode
	own.markHeld(time.Now())
	return &machineLock{file: file, ticket: own}, nil
}

// awaitTurn takes the flock once no earlier ticket is in use.
func awaitTurn(ctx context.Context, dir string, own *ticket, reporter *waitReporter) (*os.File, error) {
	tick := time.Tick(lockPoll)
	paths := listTickets(dir)
	for {
		own.touch(time.Now())
		wait := readQueue(paths, own.path)
		if wait == (MachineWait{Place: 1}) {
			file, err := tryLock(filepath.Join(dir, machineLockName))
			if !errors.Is(err, errLocked) {
				return file, err
			}
		}
		reporter.update(wait, time.Now())
		select {
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-tick:
		}
		// The directory may be large, and a waiter must not disturb the measurement. Later tickets
		// matter only if one has the lock, since it passed this process while that was suspended.
		if wait.Holder.PID == 0 {
			paths = listTickets(dir)
		}
	}
}

// readQueue returns the holder among the tickets, and the place of the ticket at ownPath.
func readQueue(paths []string, ownPath string) MachineWait {
	wait := MachineWait{Place: 1}
	for _, path := range paths {
		if path == ownPath {
			continue
		}
		switch user, inUse := readTicket(path, time.Now()); {
		case !inUse:
		case !user.HeldSince.IsZero():
			wait.Holder = user
		case path < ownPath:
			wait.Place++
		}
	}
	return wait
}

// waitReporter decides when a wait is reported.
type waitReporter struct {
	onWait     func(MachineWait)
	namedAt    time.Time // when the holder was last known, or else the start of the wait
	reported   MachineWait
	reportedAt time.Time
}

func (r *waitReporter) update(wait MachineWait, now time.Time) {
	if wait.Holder.PID != 0 {
		r.namedAt = now
	} else if now.Sub(r.namedAt) < handoverGrace {
		return
	}
	if wait != r.reported || now.Sub(r.reportedAt) >= waitReminder {
		r.reported = wait
		r.reportedAt = now
		r.onWait(wait)
	}
}

type machineLock struct {
	file   *os.File
	ticket *ticket
}

func (l *machineLock) Close() error { return errors.Join(l.file.Close(), l.ticket.close()) }

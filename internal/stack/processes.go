package stack

import (
	"errors"
	"slices"
	"syscall"
	"time"
)

const (
	// freezePoll is how often processes are polled until they have stopped.
	freezePoll = 5 * time.Millisecond
	// freezeTimeout bounds the wait for processes to stop: a thread stops only when it next gets a
	// CPU and its pending disk I/O has completed.
	freezeTimeout = 30 * time.Second
)

var errStillRunning = errors.New("some of its processes still run after SIGSTOP")

// descendants returns the processes below pid, nearest first.
func descendants(pid int) []int {
	all := children(pid)
	for i := 0; i < len(all); i++ {
		all = append(all, children(all[i])...)
	}
	return all
}

// signalDescendants sends a signal to every process below pid, and returns them. A process group
// would not do: PostgreSQL puts each of its processes into a session of its own.
func signalDescendants(pid int, signal syscall.Signal) []int {
	all := descendants(pid)
	for _, p := range all {
		_ = syscall.Kill(p, signal) // a process that has just exited needs no signal
	}
	return all
}

// killDescendants kills every process below pid. It sends SIGSTOP first, so that none starts
// another process or reacts to the death of one.
func killDescendants(pid int) {
	signalDescendants(pid, syscall.SIGSTOP)
	signalDescendants(pid, syscall.SIGKILL)
}

// freeze stops every process below pid, and returns when none of their threads runs. A process that
// starts meanwhile is stopped by the next poll.
func freeze(pid int) error {
	timeout, tick := time.After(freezeTimeout), time.Tick(freezePoll)
	for slices.ContainsFunc(signalDescendants(pid, syscall.SIGSTOP), running) {
		select {
		case <-tick:
		case <-timeout:
			return errStillRunning
		}
	}
	return nil
}

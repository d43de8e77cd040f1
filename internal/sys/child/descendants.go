package child

import (
	"errors"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	// statePoll is how often processes are polled until they have stopped or exited.
	statePoll = 5 * time.Millisecond
	// freezeTimeout bounds the wait for processes to stop: a thread stops only when it next gets a
	// CPU and its pending disk I/O has completed.
	freezeTimeout = 30 * time.Second
)

// Sets of thread states, in the letters of proc(5), stat.
const (
	stopped = "TtZX" // stopped or ended
	// held also has the uninterruptible wait. After SIGSTOP, such a thread runs no more of its
	// program, but it never stops if it waits in vfork(2) for a child that is stopped.
	held = stopped + "D"
	idle = stopped + "SI"
)

var errStillRunning = errors.New("some of its processes still run after SIGSTOP")

// Descendants returns the processes below pid, nearest first.
func Descendants(pid int) []int {
	all := children(pid)
	for i := 0; i < len(all); i++ {
		all = append(all, children(all[i])...)
	}
	return all
}

// SignalDescendants sends a signal to every process below pid, and returns them. A process group
// would not do: timeout(1) makes a group of its own, and PostgreSQL a session for each process.
func SignalDescendants(pid int, signal syscall.Signal) []int {
	all := Descendants(pid)
	for _, p := range all {
		_ = syscall.Kill(p, signal) // a process that has just exited needs no signal
	}
	return all
}

// killDescendants kills every process below pid. It sends SIGSTOP first, so that none starts
// another process or reacts to the death of one.
func killDescendants(pid int) {
	SignalDescendants(pid, syscall.SIGSTOP)
	SignalDescendants(pid, syscall.SIGKILL)
}

// FreezeDescendants stops every process below pid, and returns when all of their threads have
// stopped.
func FreezeDescendants(pid int) error { return freeze(pid, stopped) }

// freeze stops every process below pid, and waits until their threads are in the given states. A
// process that starts meanwhile is stopped by the next poll.
func freeze(pid int, states string) error {
	if !poll(freezeTimeout, func() bool {
		all := SignalDescendants(pid, syscall.SIGSTOP)
		return allIn(states, all...) && slices.Equal(all, Descendants(pid))
	}) {
		return errStillRunning
	}
	return nil
}

// allIn reports whether every thread of the processes is in one of the states.
func allIn(states string, pids ...int) bool {
	return !slices.ContainsFunc(pids, func(pid int) bool { return strings.Trim(threadStates(pid), states) != "" })
}

// poll reports whether the condition came true within the timeout.
func poll(timeout time.Duration, condition func() bool) bool {
	expired := time.After(timeout)
	tick := time.Tick(statePoll)
	for !condition() {
		select {
		case <-tick:
		case <-expired:
			return false
		}
	}
	return true
}

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"spillway/internal/broker"
	"spillway/internal/sys/child"
)

const (
	// pauseSpacing is the mean time between two pauses, as a multiple of the longest one.
	pauseSpacing = 3
	// startPoll is how often new services are looked for. One may run for that long before its delay.
	startPoll = 20 * time.Millisecond
)

// pauser stops and resumes descendants of this process.
type pauser struct {
	running *sync.WaitGroup // has the pauses that are in effect
	pauses  atomic.Int64
}

// pauseAtRandom pauses one spillway command or service at a time, until ctx is done.
func (p *pauser) pauseAtRandom(ctx context.Context, random *rand.Rand, longest time.Duration) {
	for broker.Wait(ctx, upTo(random, 2*pauseSpacing*longest)) {
		length := upTo(random, longest)
		choice := random.Int() // also without a target, so that the seed gives the same lengths
		commands, services := findTargets()
		if targets := slices.Concat(commands, services); len(targets) > 0 {
			p.pause(ctx, targets[choice%len(targets)], length)
		}
	}
}

// delayStarts pauses each service when it appears, until ctx is done.
func (p *pauser) delayStarts(ctx context.Context, random *rand.Rand, longest time.Duration) {
	var known []int
	for broker.Wait(ctx, startPoll) {
		_, services := findTargets()
		for _, pid := range services {
			if !slices.Contains(known, pid) {
				length := upTo(random, longest)
				p.running.Go(func() { p.pause(ctx, pid, length) })
			}
		}
		known = services
	}
}

func upTo(random *rand.Rand, limit time.Duration) time.Duration {
	return time.Duration(random.Int64N(int64(limit)))
}

// pause stops a process for a time, or until ctx is done. It leaves one alone that is stopped already, as by a
// fault. A fault that freezes the process during the pause ends with it, and so misses.
func (p *pauser) pause(ctx context.Context, pid int, length time.Duration) {
	process, err := os.FindProcess(pid) // on Linux it holds the process, so that no other gets the signals
	if err != nil || isStopped(pid) || process.Signal(syscall.SIGSTOP) != nil {
		return
	}
	p.pauses.Add(1)
	broker.Wait(ctx, length)
	_ = process.Signal(syscall.SIGCONT) // it may have been killed
}

func isStopped(pid int) bool {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)) // a process that has exited is not
	return strings.Contains(string(status), "\nState:\tT")
}

// commandsWithRuns are the commands of spillway that are paused. The others keep servers running.
var commandsWithRuns = []string{"run", "drill", "gate", "compare", "search", "sweep", "plan"}

// findTargets returns the spillway commands below this process, and the processes of services.
func findTargets() (commands, services []int) {
	for _, pid := range child.Descendants(os.Getpid()) {
		cmdline, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) // empty if it has exited
		args := strings.Split(strings.TrimSuffix(string(cmdline), "\x00"), "\x00")
		switch {
		case len(args) > 1 && filepath.Base(args[0]) == "spillway" && slices.Contains(commandsWithRuns, args[1]):
			isMonitor := func(earlier int) bool { return slices.Contains(child.Descendants(earlier), pid) } // pausing it has no effect
			commands = append(slices.DeleteFunc(commands, isMonitor), pid)
		case slices.Equal(args, []string{"keeper"}): // see child.StartTree; that of a server has other arguments
			services = append(services, child.Descendants(pid)...)
		}
	}
	return commands, services
}

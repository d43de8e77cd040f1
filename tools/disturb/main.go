// Command disturb runs a command on a machine that it makes slow, to show what takes a clock for evidence.
//
//	disturb [-seed N] [-loops N] [-pause DURATION] [-late DURATION] COMMAND [ARGUMENT...]
//
// The seed decides the order and the lengths of the pauses. Which process they meet depends on the
// command's timing too. Only descendants of the command are paused, and they are found only on Linux.
// The exit code is that of the command.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"sync"
	"syscall"
	"time"
)

// Limits of the flags, so that a typo does not take the machine away.
const (
	maxLoops = 200
	maxPause = time.Minute
)

const (
	exitUsage      = 2
	exitNotStarted = 127
)

type options struct {
	seed        uint64
	loops       int
	pause, late time.Duration
}

func main() {
	var o options
	flag.Uint64Var(&o.seed, "seed", 1, "seed of the pauses")
	flag.IntVar(&o.loops, "loops", 0, "number of busy loops")
	flag.DurationVar(&o.pause, "pause", 0, "longest pause of a spillway command or of a service; 0 for none")
	flag.DurationVar(&o.late, "late", 0, "longest delay of the start of a service's process; 0 for none")
	flag.Parse()
	if flag.NArg() == 0 || o.loops > maxLoops || max(o.pause, o.late) > maxPause {
		fmt.Fprintf(os.Stderr, "disturb: want a command, at most %d loops, and pauses of at most %v\n", maxLoops, maxPause)
		os.Exit(exitUsage)
	}
	os.Exit(run(o, flag.Args()))
}

// run runs the command, and returns its exit code once nothing is paused any more.
func run(o options, command []string) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Stdin = os.Stdin
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	if err := cmd.Start(); err != nil {
		fmt.Fprintln(os.Stderr, "disturb:", err)
		return exitNotStarted
	}
	runtime.GOMAXPROCS(runtime.NumCPU() + o.loops) // a thread for each loop, so that the kernel shares the CPUs
	var disturbing sync.WaitGroup
	for range o.loops {
		disturbing.Go(func() { spin(ctx) })
	}
	p := &pauser{running: &disturbing}
	if o.pause > 0 {
		disturbing.Go(func() { p.pauseAtRandom(ctx, rand.New(rand.NewPCG(o.seed, 1)), o.pause) })
	}
	if o.late > 0 {
		disturbing.Go(func() { p.delayStarts(ctx, rand.New(rand.NewPCG(o.seed, 2)), o.late) })
	}
	err := cmd.Wait()
	stop()
	disturbing.Wait()
	fmt.Fprintf(os.Stderr, "disturb: seed %d, %d busy loops, %d pauses\n", o.seed, o.loops, p.pauses.Load())
	if exit, failed := errors.AsType[*exec.ExitError](err); failed {
		return max(1, exit.ExitCode()) // -1 after a signal
	}
	return 0
}

func spin(ctx context.Context) {
	for ctx.Err() == nil {
		continue
	}
}

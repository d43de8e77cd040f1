package child

import (
	"context"
	"os"
	"os/signal"
	"runtime"
	"strconv"
	"syscall"
	"time"

	"spillway/internal/sys/interrupt"
)

const (
	// monitoredRole runs a command line for Monitor. Its variable holds the descriptor of the
	// monitor's standard error.
	monitoredRole Role = "command"
	// failureOffset is added to the exit code of a failed command, since the runtime exits with 2, or
	// with 4 or 5 if it fails again while it crashes (startpanic_m in Go 1.27).
	failureOffset = 100
	// triggerSignal passes interrupt.Trigger to the monitor, which counts the interrupts.
	triggerSignal = syscall.SIGUSR1
	// monitorPoll is how often a system without a parent-death signal checks that the monitor lives.
	monitorPoll = 100 * time.Millisecond
)

// IsMonitored reports whether Monitor started this process.
func IsMonitored() bool { return monitoredRole.IsCurrent() }

// RunMonitored is the main function of the process that Monitor starts, and returns its exit code.
// The command gets a context from interrupt.Signals, and returns a code below 156.
func RunMonitored(command func(context.Context) int) int {
	stderr, _ := strconv.Atoi(os.Getenv(monitoredRole.variable())) // the monitor wrote a number
	_ = os.Unsetenv(monitoredRole.variable())                      // a spillway that the command starts needs its own monitor
	defer runtime.KeepAlive(os.Stderr)                             // the garbage collector would close descriptor 2
	os.Stderr = os.NewFile(uintptr(stderr), os.Stderr.Name())

	monitor := os.Getppid()
	if runtime.GOOS != "linux" {
		go dieWith(monitor)
	}

	// Ctrl-C arrives twice, from the terminal and from the monitor, so only the monitor may abort.
	ctx, stop := interrupt.Signals(context.Background())
	defer stop()
	signal.Notify(make(chan os.Signal, 1), syscall.SIGINT, syscall.SIGTERM)
	ctx = interrupt.WithTrigger(ctx, func() { _ = syscall.Kill(monitor, triggerSignal) }) // fails only while this process is being killed

	if code := command(ctx); code != 0 {
		return code + failureOffset
	}
	return 0
}

// dieWith kills this process once it has lost its parent.
func dieWith(parent int) {
	for tick := time.Tick(monitorPoll); os.Getppid() == parent; {
		<-tick
	}
	_ = syscall.Kill(os.Getpid(), syscall.SIGKILL) // a process may always signal itself
}

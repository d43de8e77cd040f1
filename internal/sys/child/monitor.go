package child

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"syscall"
	"time"

	"spillway/internal/sys/interrupt"
)

// Errors of Monitor.
var (
	ErrCrashed      = errors.New("crashed")
	ErrNotMonitored = errors.New("cannot start the monitored process")
)

// AbortError is returned by Monitor after a second interrupt. It is that signal.
type AbortError syscall.Signal

func (AbortError) Error() string { return "aborted" }

// leftoverTimeout bounds the wait for the processes that clean up after a crash or an abort. They need less than
// a second, unless a server is unreachable.
const leftoverTimeout = 10 * time.Second

// Monitor runs this process's command line in a copy of the binary, whose main function must call
// RunMonitored if IsMonitored. It returns the exit code of that command, or an error: an ExitError if
// a signal killed it, and ErrCrashed after a panic in any goroutine or a fatal error of the runtime.
// What the runtime prints goes to runtimeOutput.
//
// Only a parent can do that. Go 1.27 ends a crashed process with exit code 2 or SIGABRT, and runs no
// hook (runtime/panic.go). Monitor keeps its signal handlers, so the caller must exit afterwards.
func Monitor(runtimeOutput io.Writer) (code int, err error) {
	runtime.LockOSThread()      // Linux sends the parent-death signal when the thread that started the copy exits
	debug.SetTraceback("crash") // nothing monitors this process, so its own crash must end with SIGABRT
	pid, output, err := startMonitored()
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrNotMonitored, err)
	}
	aborted := forwardSignals(pid)

	copied := make(chan struct{})
	go func() {
		defer close(copied)
		_, _ = io.Copy(runtimeOutput, output) // an unwritable stderr does not change the exit code
		_ = output.Close()                    // so that the runtime never blocks on a full pipe
	}()
	status := reapUntil(pid)
	<-copied

	if code, err = commandCode(status); err != nil {
		poll(leftoverTimeout, reapLeftovers)
	}
	if err != nil && len(aborted) > 0 {
		return 0, <-aborted
	}
	return code, err
}

// startMonitored starts the copy, and returns the read end of its descriptor 2. The copy stays in
// this process group, so that it can read the terminal, and Ctrl-Z stops it.
func startMonitored() (pid int, output *os.File, err error) {
	executable, err := os.Executable()
	if err != nil {
		return 0, nil, err
	}
	stderr, err := syscall.Dup(syscall.Stderr) // inherited under its number, so that it replaces no descriptor of the shell
	if err != nil {
		return 0, nil, err
	}
	defer func() { _ = syscall.Close(stderr) }() // the copy has its own
	output, outputEnd, err := os.Pipe()
	if err != nil {
		return 0, nil, err
	}
	defer outputEnd.Close()

	pid, err = syscall.ForkExec(executable, os.Args, &syscall.ProcAttr{
		Env:   append(os.Environ(), fmt.Sprintf("%s=%d", monitoredRole.variable(), stderr)),
		Files: []uintptr{0, 1, outputEnd.Fd()},
		Sys:   adoptOrphans(),
	})
	if err != nil {
		return 0, nil, errors.Join(err, output.Close())
	}
	return pid, output, nil
}

// forwardSignals starts to pass on the first interrupt, and the signals that ask for a stack trace.
// A second interrupt kills the copy, and is reported on the channel. A third kills this process.
func forwardSignals(pid int) <-chan AbortError {
	aborted := make(chan AbortError, 1)
	process, _ := os.FindProcess(pid)                   // it cannot fail on Unix; on Linux, it guards against a reused pid
	send := func(s os.Signal) { _ = process.Signal(s) } // the copy may have exited

	ctx, _ := interrupt.Signals(context.Background()) // the handlers stay until this process exits
	signals := make(chan os.Signal, 1)                // a second signal before the first is forwarded adds nothing
	signal.Notify(signals, syscall.SIGQUIT, syscall.SIGABRT, triggerSignal)
	context.AfterFunc(ctx, func() {
		signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
		send(syscall.SIGTERM)
	})

	go func() {
		for received := range signals {
			switch received {
			case triggerSignal:
				interrupt.Trigger(ctx)
			case syscall.SIGINT, syscall.SIGTERM:
				aborted <- AbortError(received.(syscall.Signal))
				send(syscall.SIGKILL)
				signal.Stop(signals)
				return
			default:
				send(received)
			}
		}
	}()
	return aborted
}

// reapUntil returns the status of a child. Meanwhile it reaps the orphans that this process adopts.
func reapUntil(pid int) (status syscall.WaitStatus) {
	for {
		if reaped, _ := syscall.Wait4(-1, &status, 0, nil); reaped == pid { // with a child, the only error is EINTR
			return status
		}
	}
}

// reapLeftovers reaps the children that have exited, and reports whether none is left.
func reapLeftovers() bool {
	for {
		if reaped, err := syscall.Wait4(-1, nil, syscall.WNOHANG, nil); reaped <= 0 {
			return errors.Is(err, syscall.ECHILD)
		}
	}
}

// commandCode converts the status of the copy to the results of Monitor.
func commandCode(status syscall.WaitStatus) (int, error) {
	switch {
	case status == 0:
		return 0, nil
	case status.ExitStatus() > failureOffset:
		return status.ExitStatus() - failureOffset, nil
	case status.Signaled() && status.Signal() != syscall.SIGABRT: // a crash raises SIGABRT with GOTRACEBACK=crash
		return 0, ExitError{status}
	default:
		return 0, ErrCrashed
	}
}

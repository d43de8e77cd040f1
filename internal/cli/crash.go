package cli

import (
	"errors"
	"fmt"
	"io"

	"spillway/internal/result"
	"spillway/internal/sys/child"
)

// exitSignalBase plus the number of a signal is a shell's exit code for a process that it killed.
const exitSignalBase = 128

// Monitor has a child process execute this process's command line, and returns the exit code. A
// crash is an internal error, whose stack trace it prints without secrets. If the child cannot be
// started, as without /proc, monitored is false, and nothing has been executed.
func Monitor(args []string, stderr io.Writer) (code int, monitored bool) {
	trace := secretsOf(args).Lines(stderr)
	code, err := child.Monitor(trace)
	_ = trace.Flush() // an unwritable stderr does not change the exit code

	if aborted, ok := errors.AsType[child.AbortError](err); ok {
		fmt.Fprintln(stderr, "spillway: aborted")
		return exitSignalBase + int(aborted), true
	}
	if killed, ok := errors.AsType[child.ExitError](err); ok {
		fmt.Fprintf(stderr, "spillway: %v\n", killed)
		return exitSignalBase + int(killed.Signal()), true
	}
	if errors.Is(err, child.ErrCrashed) {
		fmt.Fprintf(stderr, crashMessage, versionLine())
		return result.ExitInternal, true
	}
	return code, err == nil
}

const crashMessage = `
spillway: crashed. This is a bug of spillway, not of your profile or service.
  Please report it with your command, the stack trace above, and this version:
  %s
`

// Package exit attaches the exit codes of package result to errors. The code that knows the cause of
// an error chooses its code, and the command line reads it with Code.
package exit

import (
	"errors"
	"fmt"

	"spillway/internal/result"
)

// ErrUsage starts the message about an invalid flag or argument.
var ErrUsage = errors.New("invalid usage")

// Error carries a command's exit code.
type Error struct {
	Code int
	Err  error // nil if the command has already printed its message
}

func (e *Error) Error() string {
	if e.Err == nil {
		return fmt.Sprintf("exit code %d", e.Code)
	}
	return e.Err.Error()
}

func (e *Error) Unwrap() error { return e.Err }

// New attaches an exit code to an error.
func New(code int, err error) error { return &Error{Code: code, Err: err} }

// Usage attaches the exit code for invalid flags or an invalid profile.
func Usage(err error) error { return New(result.ExitUsage, err) }

// InvalidUsagef returns a usage error whose message follows that of ErrUsage.
func InvalidUsagef(format string, args ...any) error {
	return Usage(fmt.Errorf("%w: %w", ErrUsage, fmt.Errorf(format, args...)))
}

// Environment attaches the exit code for a failure outside spillway, such as an unreachable server.
func Environment(err error) error { return New(result.ExitEnvironment, err) }

// Invalid attaches the exit code for an invalid or undecided measurement.
func Invalid(err error) error { return New(result.ExitInvalid, err) }

// Silent returns an exit code without a message, for a command that has printed its answer.
func Silent(code int) error { return New(code, nil) }

// WithWriteError adds err, a failure to write output, to verdict, the error that carries the
// command's exit code. The code of a non-nil verdict is kept.
func WithWriteError(verdict, err error) error {
	var e *Error
	switch {
	case verdict == nil || err == nil:
		return errors.Join(verdict, err)
	case errors.As(verdict, &e) && e.Err == nil: // the verdict is already printed
		return New(e.Code, err)
	default:
		return New(Code(verdict), errors.Join(verdict, err))
	}
}

// Code returns the exit code for a command's error.
func Code(err error) int {
	var e *Error
	switch {
	case err == nil:
		return result.ExitPass
	case errors.As(err, &e):
		return e.Code
	default:
		return result.ExitInternal
	}
}

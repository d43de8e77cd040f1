package cli

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"spillway/internal/input/secret"
	"spillway/internal/result"
)

// output is standard output. A reader that has seen enough (`| head`) ends nothing: the rest is left out, and the exit code is what it
// would have been. Any other trouble is kept for the end, so that no verb can forget it. It is safe for concurrent use.
type output struct {
	to io.Writer

	mu     sync.Mutex
	closed bool  // nobody reads any more
	err    error // the first one
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return len(p), nil
	}
	n, err := o.to.Write(p)
	if errors.Is(err, syscall.EPIPE) {
		o.closed = true
		return len(p), nil
	}
	if o.err == nil {
		o.err = err
	}
	return n, err
}

// finish takes what a verb has returned and adds what kept its output from being written, unless the verb says so itself. Nothing is
// written after it: a verb that was left behind may still be at it.
func (o *output) finish(verdict error) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closed = true
	switch {
	case o.err == nil:
		return verdict
	case verdict == nil || exitCode(verdict) == result.ExitInternal && errors.Is(verdict, o.err):
		return environmentError(o.err)
	case errors.Is(verdict, o.err):
		return verdict
	default:
		return withWriteError(verdict, o.err)
	}
}

// unredacted returns standard output for a command that was asked to print credentials.
func unredacted(w io.Writer) io.Writer {
	if redacting, ok := w.(*secret.Writer); ok {
		return redacting.Unwrap()
	}
	return w
}

// fileOf returns the file that is written to, if it is one.
func fileOf(w io.Writer) (*os.File, bool) {
	w = unredacted(w)
	if o, ok := w.(*output); ok {
		w = o.to
	}
	file, ok := w.(*os.File)
	return file, ok
}

// canWrite proves that files can be written, and makes the folders that they are to lie in. It changes none of them; "" is no file.
func canWrite(paths ...string) error {
	for _, path := range paths {
		info, err := os.Stat(path)
		if path == "" || err == nil && !info.IsDir() && !info.Mode().IsRegular() { // opening a pipe twice would end it
			continue
		}
		missing := errors.Is(err, fs.ErrNotExist)
		if missing {
			if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
				return environmentError(err)
			}
		}
		file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o644)
		if err != nil {
			return environmentError(err)
		}
		if err = file.Close(); missing {
			err = errors.Join(err, os.Remove(path))
		}
		if err != nil {
			return environmentError(err)
		}
	}
	return nil
}

// writeFile writes a file; "" is none.
func writeFile(path string, write func(w io.Writer) error) error {
	if path == "" {
		return nil
	}
	file, err := os.Create(path)
	if err != nil {
		return environmentError(err)
	}
	if err := errors.Join(write(file), file.Close()); err != nil {
		return environmentError(err)
	}
	return nil
}

// exitError carries the exit code of a verb. A nil err means that everything there is to say has been printed.
type exitError struct {
	code int
	err  error
}

func (e *exitError) Error() string {
	if e.err == nil {
		return fmt.Sprintf("exit code %d", e.code)
	}
	return e.err.Error()
}

func (e *exitError) Unwrap() error { return e.err }

// usageError, environmentError and so on mark an error with its exit code.
func usageError(err error) error       { return &exitError{result.ExitUsage, err} }
func environmentError(err error) error { return &exitError{result.ExitEnvironment, err} }
func invalidError(err error) error     { return &exitError{result.ExitInvalid, err} }
func exitWith(code int) error          { return &exitError{code, nil} }

// withWriteError returns the verdict of a verb with what went wrong in telling it: a file that could not be written is named, and the verdict's
// code stays.
func withWriteError(verdict, err error) error {
	var e *exitError
	switch {
	case verdict == nil || err == nil:
		return errors.Join(verdict, err)
	case errors.As(verdict, &e) && e.err == nil: // all that it has to say is printed
		return &exitError{e.code, err}
	default:
		return &exitError{exitCode(verdict), errors.Join(verdict, err)}
	}
}

// exitCode returns the code for what a verb returned.
func exitCode(err error) int {
	var e *exitError
	switch {
	case err == nil:
		return result.ExitPass
	case errors.As(err, &e):
		return e.code
	default:
		return result.ExitInternal
	}
}

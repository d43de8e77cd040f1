// Package console writes to the user's terminal or pipe while a command works: standard output with
// coloured verdicts, the progress panel, and the status line. The text of answers comes from
// package report/document.
package console

import (
	"errors"
	"io"
	"os"
	"sync"
	"syscall"

	"golang.org/x/term"

	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/secret"
)

// Output wraps standard output. After EPIPE (`| head`), it discards further writes and leaves the
// exit code alone. It keeps any other error for Finish, so that no command can drop it. It is safe
// for concurrent use.
type Output struct {
	to     io.Writer
	colour bool // verdicts get a colour

	mu     sync.Mutex
	closed bool  // the reader is gone, or the command has finished
	err    error // first write error
}

// NewOutput wraps standard output. On a terminal, it colours verdicts.
func NewOutput(stdout io.Writer, getenv func(string) string) *Output {
	return &Output{to: stdout, colour: useColour(stdout, getenv)}
}

func (o *Output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return len(p), nil
	}
	text := p
	if o.colour {
		text = colourVerdicts(p)
	}
	n, err := o.to.Write(text)
	if errors.Is(err, syscall.EPIPE) {
		o.closed = true
		return len(p), nil
	}
	if o.err == nil {
		o.err = err
	}
	return min(n, len(p)), err
}

// Finish returns verdict, the command's error, with the first write error added unless verdict
// already contains it. Later writes are discarded, since an interrupted command's goroutine may
// still be running.
func (o *Output) Finish(verdict error) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closed = true
	switch {
	case o.err == nil:
		return verdict
	case verdict == nil || (exit.Code(verdict) == result.ExitInternal && errors.Is(verdict, o.err)):
		return exit.Environment(o.err)
	case errors.Is(verdict, o.err):
		return verdict
	default:
		return exit.WithWriteError(verdict, o.err)
	}
}

// Unredacted returns w without the masking of secrets, for a command that was asked to print
// credentials.
func Unredacted(w io.Writer) io.Writer {
	if redacting, ok := w.(*secret.Writer); ok {
		return redacting.Unwrap()
	}
	return w
}

// fileOf returns the file behind w, if there is one.
func fileOf(w io.Writer) (*os.File, bool) {
	w = Unredacted(w)
	if o, ok := w.(*Output); ok {
		w = o.to
	}
	file, ok := w.(*os.File)
	return file, ok
}

// IsTerminal reports whether w leads to a terminal.
func IsTerminal(w io.Writer) bool {
	file, ok := fileOf(w)
	return ok && term.IsTerminal(int(file.Fd()))
}

// Width returns the terminal's width in columns. Lines must not exceed it, because a wrapped line
// cannot be erased.
func Width(out io.Writer) int {
	if file, ok := fileOf(out); ok {
		if width, _, err := term.GetSize(int(file.Fd())); err == nil && width > 0 {
			return width
		}
	}
	return defaultWidth
}

const defaultWidth = 80

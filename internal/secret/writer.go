package secret

import (
	"bytes"
	"errors"
	"io"
	"os"
	"sync"
)

// Writer redacts each write on its own, without buffering. It is for spillway's own output, which
// is written in complete messages.
type Writer struct {
	to     io.Writer
	redact func(string) string
}

// Messages returns a writer for messages. It masks what Redact does.
func (s *Set) Messages(to io.Writer) *Writer { return &Writer{to: to, redact: s.Redact} }

// Documents returns a writer for JSON, HTML or scripts, in which name=value may be code. It masks
// only the values of the set.
func (s *Set) Documents(to io.Writer) *Writer {
	return &Writer{to: to, redact: func(text string) string { return s.replace(text, false) }}
}

// Redact returns a text as the writer would write it, for a caller that goes on to wrap or cut it.
func (w *Writer) Redact(text string) string { return w.redact(text) }

// Write implements io.Writer.
func (w *Writer) Write(p []byte) (int, error) {
	if _, err := io.WriteString(w.to, w.redact(string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Unwrap returns the underlying writer.
func (w *Writer) Unwrap() io.Writer { return w.to }

// maxLine limits a line of another program's output, in bytes. Up to twice as much is buffered and
// redacted, and only then cut in half, so that the cut never exposes part of a secret.
const maxLine = 512 << 10

// LineWriter redacts the output of another program. A secret may be split between writes, so it
// buffers incomplete lines until Flush. It is safe for concurrent use.
type LineWriter struct {
	to     io.Writer
	redact func(string) string

	mu        sync.Mutex
	line      []byte // the incomplete line
	truncated bool
}

// Lines returns a writer for the output of a program that was given secrets.
func (s *Set) Lines(to io.Writer) *LineWriter { return &LineWriter{to: to, redact: s.RedactForeign} }

// Write implements io.Writer.
func (w *LineWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var out []byte
	for rest := p; len(rest) > 0; {
		end := bytes.IndexAny(rest, "\r\n")
		if end < 0 {
			w.buffer(rest)
			break
		}
		w.buffer(rest[:end])
		out = append(w.flushLine(out), rest[end])
		rest = rest[end+1:]
	}
	_, err := w.to.Write(out)
	return len(p), err
}

func (w *LineWriter) buffer(p []byte) {
	free := 2*maxLine - len(w.line)
	w.line = append(w.line, p[:min(len(p), free)]...)
	w.truncated = w.truncated || len(p) > free
}

// flushLine appends the pending line, redacted, to out.
func (w *LineWriter) flushLine(out []byte) []byte {
	text := w.redact(string(w.line))
	if w.truncated {
		text = text[:len(text)/2] + " (line truncated)"
	}
	w.line = w.line[:0]
	w.truncated = false
	return append(out, text...)
}

// Flush writes a final, unterminated line.
func (w *LineWriter) Flush() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	_, err := w.to.Write(w.flushLine(nil))
	return err
}

// RedactFile rewrites a server's log in place, applying Redact to each line.
func (s *Set) RedactFile(path string) error {
	from, err := os.Open(path)
	if err != nil {
		return err
	}
	defer from.Close()
	if err := os.Remove(path); err != nil {
		return err
	}
	to, err := os.Create(path)
	if err != nil {
		return err
	}
	lines := &LineWriter{to: to, redact: s.Redact}
	_, err = io.Copy(lines, from)
	return errors.Join(err, lines.Flush(), to.Close())
}

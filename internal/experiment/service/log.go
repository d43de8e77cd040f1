package service

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"spillway/internal/input/secret"
	"spillway/internal/sys/child"
)

// maxLog bounds the log of one process. What comes later is counted, and only the end of it is kept.
const maxLog = 32 << 20

// log takes what a process writes, masks the secrets in it, and never holds the process up. It is safe for concurrent use.
type log struct {
	*secret.LineWriter

	path string
	file *logFile
}

// logFile stores redacted output.
type logFile struct {
	tail child.Tail

	mu   sync.Mutex // guards all below
	file *os.File
	size int64
	lost int64
}

// Logs matches the names of the processes' logs.
const Logs = "service-*.log"

// openLog creates the log whose name has a process number, or "setup", in place of the * of Logs.
func openLog(dir, of string, secrets *secret.Set) (*log, error) {
	path := filepath.Join(dir, strings.Replace(Logs, "*", of, 1))
	err := os.MkdirAll(dir, 0o755) // the first that a run writes
	if err != nil {
		return nil, fmt.Errorf("log of the service: %w", err)
	}
	file, err := os.Create(path)
	if err != nil {
		return nil, fmt.Errorf("log of the service: %w", err)
	}
	stored := &logFile{file: file}
	return &log{LineWriter: secrets.Lines(stored), path: path, file: stored}, nil
}

// String returns the last line, also one without an end. It is for a process that has ended, or is given up.
func (l *log) String() string {
	_ = l.Flush() // logFile has no errors
	return l.file.tail.String()
}

func (l *log) close() {
	_ = l.Flush() // as in String
	l.file.close()
}

// Write implements io.Writer. It has no errors: a full disk must not stop the service.
func (l *logFile) Write(p []byte) (int, error) {
	_, _ = l.tail.Write(p) // it has none either
	l.mu.Lock()
	defer l.mu.Unlock()
	kept := p[:min(int64(len(p)), maxLog-l.size)]
	n, _ := l.file.Write(kept)
	l.size += int64(len(kept))
	l.lost += int64(len(p) - n)
	return len(p), nil
}

func (l *logFile) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lost > 0 {
		_, _ = fmt.Fprintf(l.file, "\n(%d more bytes were left out)\n%s\n", l.lost, l.tail.String())
	}
	_ = l.file.Close() // a log that is cut short is seen by its reader
}

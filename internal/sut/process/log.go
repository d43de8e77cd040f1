package process

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"spillway/internal/postgres/migration"
	"spillway/internal/secret"
	"spillway/internal/sys/child"
)

// maxLog is the size limit of one process's log, in bytes. Further output is counted, and only its
// tail is kept.
const maxLog = 32 << 20

// log receives the output of a process and masks the secrets in it. It never blocks the process,
// and is safe for concurrent use.
type log struct {
	*secret.LineWriter

	path string
	file *logFile
}

// logFile stores redacted output.
type logFile struct {
	tail child.Tail

	mu      sync.Mutex // guards all below
	file    *os.File
	size    int64
	omitted int64
	start   int64 // the size when the last process started

	missingExtension string    // see migration.MissingExtension
	extensionAt      time.Time // when that was logged
}

// Logs is the glob pattern of the log files.
const Logs = "service-*.log"

// logPath returns the path of a log. suffix is the label of a process, "setup" or "build".
func logPath(dir, suffix string) string {
	return filepath.Join(dir, strings.Replace(Logs, "*", suffix, 1))
}

func openLog(dir, suffix string, secrets *secret.Set) (*log, error) {
	path := logPath(dir, suffix)
	err := os.MkdirAll(dir, 0o755) // this may be the run's first file
	if err != nil {
		return nil, fmt.Errorf("create service log: %w", err)
	}
	file, err := os.Create(path)
	if err != nil {
		return nil, fmt.Errorf("create service log: %w", err)
	}
	stored := &logFile{file: file}
	return &log{LineWriter: secrets.Lines(stored), path: path, file: stored}, nil
}

// String returns the last line, even if it is unterminated. Call it only once the process has
// exited or is abandoned.
func (l *log) String() string {
	_ = l.Flush() // logFile never fails
	return l.file.tail.String()
}

// hint returns "; " and the cause of a failed start, if the output has shown one.
func (l *log) hint() string {
	l.file.mu.Lock()
	defer l.file.mu.Unlock()
	if l.file.missingExtension == "" {
		return ""
	}
	return "; " + l.file.missingExtension
}

// optionalWait is how long a starting service has to show that it can do without an extension.
const optionalWait = 10 * time.Second

// isHopeless reports whether the service logged a missing PostgreSQL extension more than
// optionalWait ago.
func (l *log) isHopeless() bool {
	l.file.mu.Lock()
	defer l.file.mu.Unlock()
	return l.file.missingExtension != "" && time.Since(l.file.extensionAt) > optionalWait
}

func (l *log) close() {
	_ = l.Flush() // logFile never fails
	l.file.close()
}

// Write implements io.Writer. It never fails: a full disk must not stop the service.
func (l *logFile) Write(p []byte) (int, error) {
	_, _ = l.tail.Write(p) // never fails
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.missingExtension == "" && bytes.Contains(p, []byte(" is not available")) {
		l.missingExtension = migration.MissingExtension(string(p))
		l.extensionAt = time.Now()
	}
	kept := p[:min(int64(len(p)), maxLog-l.size)]
	n, _ := l.file.Write(kept)
	l.size += int64(len(kept))
	l.omitted += int64(len(p) - n)
	return len(p), nil
}

// beginProcess marks the start of the output of a process. A restarted one shares the log of its predecessors.
func (l *logFile) beginProcess() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.start = l.size
}

// lastLines returns the last lines since beginProcess.
func (l *logFile) lastLines() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.omitted > 0 {
		return l.tail.Lines()
	}
	return readEnd(l.file.Name(), l.start)
}

func (l *logFile) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.omitted > 0 {
		_, _ = fmt.Fprintf(l.file, "\n(%d more bytes were omitted)\n%s\n", l.omitted, l.tail.String())
	}
	_ = l.file.Close() // a log cut short by a failed write is evident to its reader
}

package stack

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
)

const (
	// tailBytes is the maximum number of bytes that tail reads from a log.
	tailBytes = 64 << 10
	// tailWidth bounds the length of a line: Erlang writes an entire crash report on one.
	tailWidth = 300
	// logTailLines is how many lines of a log an error shows.
	logTailLines = 15
)

// tail returns the last lines of a file, or the error as text.
func tail(path string, lines int) string {
	f, err := os.Open(path)
	if err != nil {
		return fmt.Sprintf("(no log: %v)", err)
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.Size() > tailBytes {
		_, _ = f.Seek(-tailBytes, io.SeekEnd) // on failure, the start of the log is shown instead
	}
	text, err := io.ReadAll(io.LimitReader(f, tailBytes))
	if err != nil {
		return fmt.Sprintf("(log unreadable: %v)", err)
	}
	return lastLines(text, lines)
}

// lastLines returns the last lines of a text, truncating long ones. It drops Java stack frames,
// which would crowd out the error itself.
func lastLines(text []byte, lines int) string {
	all := strings.Split(strings.TrimRight(string(text), "\n"), "\n")
	all = slices.DeleteFunc(all, func(line string) bool { return strings.HasPrefix(line, "\tat ") })
	all = all[max(0, len(all)-lines):]
	for i, line := range all {
		if len(line) > tailWidth {
			all[i] = strings.ToValidUTF8(line[:tailWidth], "") + " ..."
		}
	}
	return strings.Join(all, "\n")
}

// logSource gives access to the logs of a stack's services.
type logSource interface {
	// Log returns a service's log from a position that LogEnd returned, or from the start for "".
	// The caller closes it.
	Log(ctx context.Context, service, after string) (io.ReadCloser, error)
	// LogEnd returns where the log of a service ends now.
	LogEnd(ctx context.Context, service string) (string, error)
}

// logEnds returns the current end position of each service's log. It omits a service whose position
// is unavailable, so that its entire log is copied.
func logEnds(ctx context.Context, services []string, s logSource) map[string]string {
	ends := map[string]string{}
	for _, service := range services {
		if end, err := s.LogEnd(ctx, service); err == nil {
			ends[service] = end
		}
	}
	return ends
}

// openLog opens a log file at a byte offset that endOfLog returned, or at the start for "".
func openLog(path, after string) (io.ReadCloser, error) {
	file, err := os.Open(path)
	if err != nil || after == "" {
		return file, err
	}
	from, err := strconv.ParseInt(after, 10, 64)
	if err == nil {
		_, err = file.Seek(from, io.SeekStart)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("seek to log offset %q: %w", after, err), file.Close())
	}
	return file, nil
}

// endOfLog returns the size of a log file in bytes.
func endOfLog(path string) (string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", err
	}
	return strconv.FormatInt(info.Size(), 10), nil
}

// copyLogs writes each service's log, from the given positions, into dir, which it creates if
// needed.
func copyLogs(dir string, services []string, s logSource, after map[string]string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("create the log directory: %w", err)
	}
	for _, service := range services {
		if err := copyLog(filepath.Join(dir, service+".log"), service, s, after[service]); err != nil {
			return fmt.Errorf("copy the log of %s: %w", service, err)
		}
	}
	return nil
}

func copyLog(path, service string, s logSource, after string) error {
	log, err := s.Log(context.Background(), service, after)
	if err != nil {
		return err
	}
	defer log.Close()
	out, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, log)
	return errors.Join(err, out.Close())
}

// lineWriter writes complete lines. It is safe for concurrent use.
type lineWriter struct {
	mu sync.Mutex
	w  io.Writer
}

func (l *lineWriter) printf(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	fmt.Fprintf(l.w, format+"\n", args...) // progress that cannot be shown must not stop the work
}

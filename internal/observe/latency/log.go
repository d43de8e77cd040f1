package latency

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Log is one file in the HdrHistogram log format 1.3. Each line is an interval: its start in Unix
// seconds, its length in seconds, its maximum in milliseconds, and the encoded histogram of
// nanoseconds. A Log is not safe for concurrent use. The caller must close it.
type Log struct {
	file   *os.File
	buffer *bufio.Writer
	writer *hdrhistogram.HistogramLogWriter
}

// OpenLog creates or truncates dir/name.hlog, and writes its header. start is the wall time of the
// run's start.
func OpenLog(dir, name string, start time.Time) (*Log, error) {
	path := filepath.Join(dir, name+".hlog")
	file, err := os.Create(path)
	if err != nil {
		return nil, fmt.Errorf("create latency log: %w", err)
	}
	buffer := bufio.NewWriter(file)
	l := &Log{file: file, buffer: buffer, writer: hdrhistogram.NewHistogramLogWriter(buffer)}
	if err := l.writeHeader(name, start); err != nil {
		return nil, errors.Join(fmt.Errorf("write %s: %w", path, err), file.Close())
	}
	return l, nil
}

// writeHeader writes the lines before the first interval. Intervals carry the full wall time,
// because the format's base time has only whole seconds.
func (l *Log) writeHeader(name string, start time.Time) error {
	return errors.Join(
		l.writer.OutputComment(fmt.Sprintf("[spillway %s latency, values in nanoseconds]", name)),
		l.writer.OutputLogFormatVersion(),
		l.writer.OutputStartTime(start.UnixMilli()),
		l.writer.OutputLegend(),
	)
}

func (l *Log) write(line string) error {
	if _, err := l.buffer.WriteString(line); err != nil {
		return fmt.Errorf("write %s: %w", l.file.Name(), err)
	}
	return nil
}

// Close writes the number of r's out-of-range samples as a comment, then flushes and closes the
// file. Call it once.
func (l *Log) Close(r *Recorder) error {
	note := fmt.Sprintf("[Not recorded: %d negative, %d above %s]", r.Negatives(), r.Overflows(), Max)
	err := errors.Join(l.writer.OutputComment(note), l.buffer.Flush(), l.file.Close())
	if err != nil {
		return fmt.Errorf("close %s: %w", l.file.Name(), err)
	}
	return nil
}

// Logs are the files of a Set, one for each recorder. Not safe for concurrent use: one goroutine
// rotates and closes.
type Logs struct {
	set       *Set
	start     time.Time // wall time of the run's start, to which offsets are added
	rotatedAt time.Duration
	logs      []*Log // in the order of set.All
}

// OpenLogs creates dir, and one log in it per recorder, such as dir/confirm.hlog. start is the
// start of the run's clock. The caller must close the logs.
func (s *Set) OpenLogs(dir string, start time.Time) (*Logs, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("create latency log directory: %w", err)
	}
	l := &Logs{set: s, start: start}
	for _, r := range s.All() {
		log, err := OpenLog(dir, r.Name(), start)
		if err != nil {
			return nil, errors.Join(err, l.close())
		}
		l.logs = append(l.logs, log)
	}
	return l, nil
}

// Rotate writes the samples since the last call as an interval that ends at now, an offset on the
// run's clock. Call it every few seconds. It tries all files and joins their errors.
func (l *Logs) Rotate(now time.Duration) error {
	from := l.start.Add(l.rotatedAt)
	to := l.start.Add(now)
	l.rotatedAt = now

	var err error
	for i, r := range l.set.All() {
		log := l.logs[i]
		err = errors.Join(err, r.WriteInterval(from, to, log), log.buffer.Flush()) // flushed, so that a killed process leaves complete lines
	}
	return err
}

// Close writes the last interval, ending at now, and closes every file. Call it once.
func (l *Logs) Close(now time.Duration) error {
	return errors.Join(l.Rotate(now), l.close())
}

func (l *Logs) close() error {
	var err error
	for i, log := range l.logs {
		err = errors.Join(err, log.Close(l.set.All()[i]))
	}
	return err
}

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

// Log is one file in the HdrHistogram log format 1.3, which the tools of that family read: a line for each interval,
// with its start in seconds since the Unix epoch, its length in seconds, its maximum in milliseconds, and the encoded
// histogram, whose values are nanoseconds. Not safe for concurrent use; who opened it closes it.
type Log struct {
	file   *os.File
	buffer *bufio.Writer
	writer *hdrhistogram.HistogramLogWriter
}

// OpenLog creates dir/name.hlog, replacing a former one, and writes its head. start is the wall time of the run's start.
func OpenLog(dir, name string, start time.Time) (*Log, error) {
	path := filepath.Join(dir, name+".hlog")
	file, err := os.Create(path)
	if err != nil {
		return nil, fmt.Errorf("create latency log: %w", err)
	}
	buffer := bufio.NewWriter(file)
	l := &Log{file: file, buffer: buffer, writer: hdrhistogram.NewHistogramLogWriter(buffer)}
	if err := l.head(name, start); err != nil {
		return nil, errors.Join(fmt.Errorf("write %s: %w", path, err), file.Close())
	}
	return l, nil
}

// head writes the lines before the first interval. There is no base time: intervals carry the full wall time, since
// the format's base time has whole seconds only.
func (l *Log) head(name string, start time.Time) error {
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

// Close notes how many samples of r lay out of range, flushes and closes the file. It is called once.
func (l *Log) Close(r *Recorder) error {
	note := fmt.Sprintf("[Not recorded: %d negative, %d above %s]", r.Negatives(), r.Overflows(), Max)
	err := errors.Join(l.writer.OutputComment(note), l.buffer.Flush(), l.file.Close())
	if err != nil {
		return fmt.Errorf("close %s: %w", l.file.Name(), err)
	}
	return nil
}

// Logs are the files of a Set, one for each recorder. Not safe for concurrent use: one goroutine rotates and closes.
type Logs struct {
	set   *Set
	start time.Time // wall time of the run's start, to which offsets are added
	last  time.Duration
	logs  []*Log // in the order of set.All
}

// OpenLogs creates dir and a log in it for each recorder: dir/confirm.hlog and so on. start is the start of the run's
// time base. The caller closes them.
func (s *Set) OpenLogs(dir string, start time.Time) (*Logs, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("make the folder of latency logs: %w", err)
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

// Rotate writes what was recorded since the last call, or since the start, as the interval that ends at now, an offset
// on the run's time base. It is meant to be called every few seconds. All files are tried; errors are joined.
func (l *Logs) Rotate(now time.Duration) error {
	from, to := l.start.Add(l.last), l.start.Add(now)
	l.last = now
	var err error
	all := l.set.All()
	for i, r := range all {
		if !r.repeats(all[:i]) {
			err = errors.Join(err, r.Interval(from, to, l.of(r)...))
		}
	}
	for _, log := range l.logs { // a process that is killed leaves whole lines
		err = errors.Join(err, log.buffer.Flush())
	}
	return err
}

// of returns the logs of a recorder, one for each of its names.
func (l *Logs) of(r *Recorder) (logs []*Log) {
	for i, other := range l.set.All() {
		if other.samples == r.samples {
			logs = append(logs, l.logs[i])
		}
	}
	return logs
}

// Close writes the last interval, ending at now, and closes every file. It is called once.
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

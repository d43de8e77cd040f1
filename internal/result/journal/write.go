package journal

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"spillway/internal/input/textfile"
	"spillway/internal/result"
)

// MessagesHeader is the first line of messages.csv.
const MessagesHeader = "id,problem,seq,due,due_seconds,confirmed_seconds,last_seen_seconds,last_event,queue,fault,incomplete,key"

// timeLayout is RFC 3339 with milliseconds.
const timeLayout = "2006-01-02T15:04:05.000Z07:00"

// resultReserve is the disk space, in bytes, that Write leaves for the result and the report, which
// are written later.
const resultReserve = 4 << 20

// Write writes both files to dir. It iterates over messages twice. A partially written file is
// removed.
func Write(dir string, s *Summary, messages iter.Seq[*Message]) error {
	err := writeFile(filepath.Join(dir, FileMessages), func(w io.Writer) error { return writeMessages(w, s, messages) })
	if err != nil {
		return err
	}
	return writeFile(filepath.Join(dir, FileTimelines), func(w io.Writer) error { return writeTimelines(w, s, messages) })
}

func writeFile(path string, write func(io.Writer) error) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	w := bufio.NewWriterSize(ReserveWriter{File: file, Reserve: resultReserve}, 256<<10)
	if err = write(w); err == nil {
		err = w.Flush()
	}
	if err = errors.Join(err, file.Close()); err != nil {
		_ = os.Remove(path) // the write error is the one to report
	}
	return err
}

func writeTimelines(w io.Writer, s *Summary, messages iter.Seq[*Message]) error {
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(s); err != nil {
		return err
	}
	for m := range messages {
		if err := encoder.Encode(m); err != nil {
			return err
		}
	}
	return nil
}

func writeMessages(w io.Writer, s *Summary, messages iter.Seq[*Message]) error {
	table := textfile.NewTableWriter(w)
	if err := table.Write(strings.Split(MessagesHeader, ",")); err != nil {
		return err
	}
	for m := range messages {
		if err := table.Write(rowOf(s, m)); err != nil {
			return err
		}
	}
	table.Flush()
	return table.Error()
}

func rowOf(s *Summary, m *Message) []string {
	var due, lastSeen, lastEvent string
	if m.DueSeconds != nil {
		due = s.WallTime(*m.DueSeconds).Format(timeLayout)
	}
	if n := len(m.Events); n > 0 {
		lastSeen = secondsCell(&m.Events[n-1].AtSeconds)
		lastEvent = m.Events[n-1].String()
	}
	return []string{
		m.ID, strings.Join(m.Problems, " "), strconv.FormatInt(m.Seq, 10), due, secondsCell(m.DueSeconds), secondsCell(m.ConfirmedSeconds), lastSeen,
		result.Plain(lastEvent), result.Plain(strings.Join(m.Queues, " ")), strings.Join(m.Faults, " "), strconv.FormatBool(m.Incomplete), result.Plain(m.Key),
	}
}

// WallTime converts seconds on the run's clock to UTC.
func (s *Summary) WallTime(seconds float64) time.Time {
	return s.ClockStart.Add(time.Duration(seconds * float64(time.Second))).UTC()
}

func secondsCell(seconds *float64) string {
	if seconds == nil {
		return ""
	}
	return strconv.FormatFloat(*seconds, 'f', 6, 64)
}

// ErrLowDisk is returned for a write that would use up the reserve.
var ErrLowDisk = errors.New("the disk is nearly full")

// ReserveWriter writes to a file as long as Reserve bytes stay free on its disk. Each write costs
// an extra system call, so buffer them.
type ReserveWriter struct {
	File    *os.File
	Reserve uint64
}

// Write writes p, or fails with ErrLowDisk if that would leave less than Reserve bytes free.
func (r ReserveWriter) Write(p []byte) (int, error) {
	var disk syscall.Statfs_t
	known := syscall.Fstatfs(int(r.File.Fd()), &disk) == nil && disk.Blocks > 0 // some file systems report no size
	if known && disk.Bavail*uint64(disk.Bsize) < r.Reserve+uint64(len(p)) {
		return 0, fmt.Errorf("%w (less than %d MiB free)", ErrLowDisk, r.Reserve>>20)
	}
	return r.File.Write(p)
}

package auditor

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"

	"spillway/internal/broker"
	"spillway/internal/event"
)

// Log writes a file with one line per offered message and per publish outcome: the sequence number,
// then "offered" or the outcome. It implements event.LoadObserver and is safe for concurrent use.
type Log struct {
	event.NopLoad
	path string

	mu   sync.Mutex // guards all below
	file *os.File   // opened lazily, after the run has created the directory
	out  *bufio.Writer
	err  error // the first error
}

// NewLog returns a log that overwrites the file at path.
func NewLog(path string) *Log { return &Log{path: path} }

const offered = "offered"

// Arrived logs that a message was offered.
func (l *Log) Arrived(e event.Arrival) { l.writeLine(e.Seq, offered) }

// Settled logs the outcome of a publish.
func (l *Log) Settled(e event.Settled) { l.writeLine(e.Seq, e.Outcome.String()) }

func (l *Log) writeLine(seq int64, word string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.file == nil && l.err == nil {
		l.file, l.err = os.Create(l.path)
		if l.err == nil {
			l.out = bufio.NewWriter(l.file)
		}
	}
	if l.err == nil {
		_, l.err = fmt.Fprintln(l.out, seq, word)
	}
}

// Close flushes and closes the file, and returns any write error. Nothing may be written
// afterwards.
func (l *Log) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.file == nil {
		return l.err
	}
	err := errors.Join(l.err, l.out.Flush(), l.file.Close())
	l.file = nil
	l.err = os.ErrClosed
	return err
}

// readLog records which messages were offered and confirmed, from a file that a Log has written.
func (ev evidence) readLog(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	lines := bufio.NewScanner(file)
	for lines.Scan() {
		number, word, _ := strings.Cut(lines.Text(), " ")
		seq, err := strconv.ParseInt(number, 10, 64)
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		m := ev.messageAt(seq)
		m.offered = m.offered || word == offered
		m.confirmed = m.confirmed || word == broker.Confirmed.String()
	}
	return lines.Err()
}

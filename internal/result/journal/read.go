package journal

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"spillway/internal/input/textfile"
	"spillway/internal/result"
)

// Limits of the reader, in bytes.
const (
	maxFileSize   = 2 << 30 // 1.6 million events, each with the longest error text, stay below it
	maxRecordSize = 4 << 20 // the largest record has some 100 KiB
)

var errRecordSize = fmt.Errorf("larger than %d MiB", maxRecordSize>>20)

// reader decodes the records of timelines.jsonl, also after a tool has changed its encoding or
// indented it.
type reader struct {
	path    string
	file    *os.File
	limit   recordLimit
	decoder *json.Decoder
	records int64 // records read so far, including the summary
	summary Summary
}

// recordLimit is a reader that fails after bytesLeft bytes. reader.decode resets that for each
// record.
type recordLimit struct {
	from      io.Reader
	bytesLeft int
}

func (l *recordLimit) Read(p []byte) (int, error) {
	if l.bytesLeft <= 0 {
		return 0, errRecordSize
	}
	n, err := l.from.Read(p)
	l.bytesLeft -= n
	return n, err
}

// ReadSummary reads the summary in a result's directory. The error wraps fs.ErrNotExist if the run
// has no timelines.
func ReadSummary(res *result.Result) (*Summary, error) {
	r, err := open(res)
	if err != nil {
		return nil, err
	}
	r.close()
	return &r.summary, nil
}

// open opens the timelines of a result and reads their summary.
func open(res *result.Result) (*reader, error) {
	r := &reader{path: filepath.Join(res.Dir, FileTimelines)}
	info, err := os.Stat(r.path)
	switch {
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		return nil, r.invalid(errors.New("not a regular file"))
	case info.Size() > maxFileSize:
		return nil, r.invalid(fmt.Errorf("larger than %d GiB", maxFileSize>>30))
	}
	if r.file, err = os.Open(r.path); err != nil {
		return nil, err
	}
	r.limit.from = textfile.Text(r.file)
	r.decoder = json.NewDecoder(&r.limit)
	if err := r.readSummary(res.Run.ID); err != nil {
		r.close()
		return nil, err
	}
	return r, nil
}

func (r *reader) close() { _ = r.file.Close() } // read-only

func (r *reader) readSummary(run string) error {
	s := &r.summary
	err := r.decode(s)
	switch {
	case errors.Is(err, io.EOF):
		return r.invalid(errors.New("the file is empty"))
	case err != nil:
		return err
	case s.Schema != Schema:
		return r.invalid(fmt.Errorf("record 1: schema is %.40q, want %q", s.Schema, Schema))
	case s.Run != run:
		return r.invalid(fmt.Errorf("it belongs to run %.40q, and %s to run %.40q", s.Run, result.FileResult, run))
	case s.Listed < 0 || s.Listed > MaxListed:
		return r.invalid(fmt.Errorf("record 1: listed is %d, want 0 to %d", s.Listed, MaxListed))
	}
	return nil
}

// next returns the next message, or io.EOF after the last one that the summary announces.
func (r *reader) next() (*Message, error) {
	read := r.records - 1
	if read == r.summary.Listed {
		return nil, io.EOF
	}
	m := new(Message)
	err := r.decode(m)
	switch {
	case errors.Is(err, io.EOF):
		return nil, r.invalid(fmt.Errorf("truncated after %d of %d messages", read, r.summary.Listed))
	case err != nil:
		return nil, err
	case m.ID == "" || len(m.Problems) == 0:
		return nil, r.invalid(fmt.Errorf("record %d: no id or no problem", r.records))
	}
	return m, nil
}

func (r *reader) decode(into any) error {
	r.limit.bytesLeft = maxRecordSize
	err := r.decoder.Decode(into)
	if errors.Is(err, io.EOF) {
		return io.EOF
	}
	r.records++
	if err != nil {
		return r.invalid(fmt.Errorf("record %d: %w", r.records, err))
	}
	return nil
}

func (r *reader) invalid(err error) error {
	return fmt.Errorf("%s: %w; restore the file as the run wrote it, or look in %s", result.Plain(r.path), err, FileMessages)
}

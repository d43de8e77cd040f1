// Package recording reads recorded traffic from a table, in two layouts: one row for each message,
// or a rate or count for each interval, as monitoring exports it. The first rows decide which it is.
// The second layout may also be a response of Prometheus in JSON.
//
// What a file leaves open, such as whether its numbers are rates or counts, is an error that says how
// to answer in the header.
package recording

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"time"

	"spillway/internal/input/textfile"
)

// Limits of a file.
const (
	// MaxArrivals limits the arrivals, which take 8 bytes each and are sorted in place. They take twice
	// that until a date tells the day from the month.
	MaxArrivals = 10_000_000
	// MaxIntervals limits the intervals, which take about 200 bytes each while they are read. It is
	// enough for a month in steps of 5 s, and for MaxSpan in steps of a minute.
	MaxIntervals = 600_000
	// MaxSpan limits the time that Read takes: a year, with room for an export of 13 months.
	MaxSpan = 400 * day
	// MaxBytes allows MaxArrivals lines of about 100 bytes.
	MaxBytes = 1 << 30
	// MaxProblems limits the problems that ReadArrivals returns, since a file in the wrong format has
	// one on every line.
	MaxProblems = 20
	// maxReplaySpan is arrival.MaxSpan.
	maxReplaySpan time.Duration = 1 << 53
	// headRows is the number of rows used to detect the layout.
	headRows = 1000
)

var errLongTraffic = fmt.Errorf("it lasts more than %d days", MaxSpan/day)

// Traffic is a file in either layout. Exactly one field is set.
type Traffic struct {
	Arrivals  *Arrivals
	Intervals *Intervals
}

// Read reads a file in either layout, in one pass. The error describes only the first problem.
func Read(r io.Reader) (Traffic, error) {
	f := openFile(r, MaxBytes)
	if f.json != nil {
		intervals, err := readPrometheus(f.json)
		return Traffic{Intervals: intervals}, err
	}

	traffic, err := f.readTraffic()
	if _, hasLine := errors.AsType[*textfile.PositionError](err); err != nil && !hasLine && f.headerLine > 0 {
		err = &textfile.PositionError{Line: f.headerLine, Err: err} // it is about a whole column
	}
	return traffic, err
}

func (f *file) readTraffic() (Traffic, error) {
	if len(f.series) > 0 {
		intervals, err := f.readIntervals()
		return Traffic{Intervals: intervals}, err
	}

	arrivals, err := f.readArrivals(MaxArrivals, MaxSpan)
	if err != nil {
		return Traffic{}, FirstProblem(err)
	}
	if arrivals.Guessed && f.hasSerialDates(f.head) && arrivals.Times[len(arrivals.Times)-1] < time.Minute {
		return Traffic{}, fmt.Errorf("are the times in %s a spreadsheet's serial dates? format them as dates if they are, or name the column time_s", arrivals.Column)
	}
	if err := f.checkAttributes(f.head, arrivals.firstGaps()); err != nil {
		return Traffic{}, err
	}
	return Traffic{Arrivals: &arrivals}, nil
}

// FirstProblem shortens an error of ReadArrivals to one message. It returns other errors unchanged.
func FirstProblem(err error) error {
	var joined interface{ Unwrap() []error }
	if !errors.As(err, &joined) {
		return err
	}
	problems := joined.Unwrap()
	if len(problems) == 1 {
		return problems[0]
	}
	return fmt.Errorf("%w (later lines have problems too)", problems[0])
}

// file is a table whose layout has been detected.
type file struct {
	layout

	json      io.Reader // the text if it is JSON, which has no table
	table     *textfile.Table
	limited   *io.LimitedReader
	maxBytes  int64
	layoutErr error
	head      []textfile.Row // the first rows below the header
	headErr   error          // what ended the head early, such as io.EOF
	line      int            // line number of the last row
	cellsRead int            // of the last row, up to any error
	inHeader  bool           // the last row was a header or a title
}

// openFile reads the first rows, and detects the layout from them.
func openFile(r io.Reader, maxBytes int64) *file {
	f := &file{limited: &io.LimitedReader{R: r, N: maxBytes + 1}, maxBytes: maxBytes}
	f.dateColumn = noColumn
	text := bufio.NewReader(textfile.Text(f.limited))
	if beginsJSON(text) {
		f.json = text
		f.layoutErr = errJSONReplay
		return f
	}
	start, _ := text.Peek(text.Size()) // Read returns the error again
	if err := textfile.Check(start); err != nil {
		f.layoutErr = fmt.Errorf("%w, and a workbook as CSV", err)
		return f
	}

	f.table = textfile.NewTable(textfile.WithoutComments(text))
	f.table.DescribeColumn = f.describeColumn
	for len(f.head) < headRows && f.headErr == nil {
		var row textfile.Row
		if row, f.headErr = f.next(); f.headErr == nil {
			f.head = append(f.head, row.Clone())
			f.inHeader = isHeader(row.Cells)
		}
	}
	f.inHeader = false
	f.layoutErr = f.detect(f.head, f.table.Separator())
	f.head = f.head[f.firstDataRow:]
	return f
}

// firstTime returns the text of the first row's time.
func (f *file) firstTime() string {
	if len(f.head) == 0 {
		return ""
	}
	text, _ := f.timeText(f.head[0].Cells) // detect has reported the error
	return text
}

// rows yields every row below the header, and last any error that ends the reading.
func (f *file) rows(yield func(*textfile.Row, error) bool) {
	for i := range f.head {
		if !yield(&f.head[i], nil) {
			return
		}
	}
	var row textfile.Row
	err := f.headErr
	for err == nil {
		if row, err = f.next(); err == nil && !yield(&row, nil) {
			return
		}
	}
	if errors.Is(err, io.EOF) {
		return
	}
	if place := new(textfile.PositionError); !errors.As(err, &place) {
		err = &textfile.PositionError{Line: f.line + 1, Err: err}
	} else if errors.Is(err, textfile.ErrQuotes) {
		place.Cell = f.describeColumn(f.cellsRead)
	}
	yield(nil, err)
}

// next returns the next row. An unbalanced quote is an error only up to the time column, since logs
// often have such quotes in later columns.
func (f *file) next() (textfile.Row, error) {
	row, err := f.table.Next()
	for err == nil && f.isDecoration(&row) {
		row, err = f.table.Next()
	}
	if errors.Is(err, textfile.ErrQuotes) && len(row.Cells) > max(f.column, f.dateColumn) {
		err = nil
	}
	f.cellsRead = len(row.Cells)
	if err == nil {
		f.line = row.Line
	}
	return row, err
}

// isDecoration reports whether a row is psql's footer, or its line of dashes below the header.
// Further down, dashes are a missing value.
func (f *file) isDecoration(row *textfile.Row) bool {
	if len(row.Cells) > 1 {
		return false
	}

	first := row.Cells[0]
	return (f.inHeader && textfile.IsPsqlRule(first)) || textfile.IsPsqlFooter(first)
}

// checkSize returns an error if the reading has reached the limit of bytes.
func (f *file) checkSize() error {
	if f.limited.N > 0 {
		return nil
	}
	return &textfile.PositionError{Line: f.line, Err: fmt.Errorf("%w: more than %d bytes; export a shorter time, or fewer columns", ErrLongReplay, f.maxBytes)}
}

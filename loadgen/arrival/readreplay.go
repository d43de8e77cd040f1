package arrival

import (
	"errors"
	"fmt"
	"io"
	"time"

	"spillway/internal/input/textfile"
)

// Bounds of ReadReplay, beside MaxReplay.
const (
	// MaxReplayBytes bounds a file of arrival times: MaxReplay lines of a hundred bytes, about.
	MaxReplayBytes = 1 << 30
	// MaxReplayProblems bounds how many problems are reported: a file of another format has one in every line.
	MaxReplayProblems = 20
	// headRows is how many rows are looked at to find the column of the times, and how they are written.
	headRows = 1000
)

// Recording is what ReadReplay found in a file.
type Recording struct {
	Times  []time.Duration // offsets from the first, not falling: for NewReplay
	Column string          // where the times stand, such as: column 2, "time"
	Unit   string          // how they were read, such as: milliseconds
	// Guessed says that nothing in the file names the unit of its numbers, so that they may not be seconds.
	Guessed bool
	// Whole says that all are written without fractions.
	Whole bool
	// Moments is how many different times there are.
	Moments int
}

// ReadReplay reads arrival times from a table and returns them as offsets from the first.
//
//	# what follows a number sign is a comment
//	id,time,size                           the header names the column; time_ms would hold milliseconds
//	17,2026-03-01T12:00:00.000Z,512
//	18,2026-03-01T12:00:00.250Z,480        -> 0s, 250ms
//
// The times are numbers (of any origin, up to nanoseconds; further digits are cut off) or dates with a time of day; one file keeps to one of
// the two. Without a header that says more, they stand in the only column of dates, or else in the first one, and numbers are seconds
// unless they are milliseconds, microseconds or nanoseconds since 1970. Package textfile says how the table itself may be written; psql's
// aligned output is one, too.
//
// Times must not go back: a file that does has more often the wrong column in front, or a clock that was set, than it has good arrivals in
// bad order, and sorting would hide that.
//
// All problems are returned at once, joined, each an textfile.PlaceError; reading ends after MaxReplayProblems of them. They wrap ErrBadTime,
// ErrTimeRange, ErrMixedTimes, ErrWhichColumn, ErrCounts, ErrOrder, ErrLongSpan, ErrLongReplay, or come from intake; a file without times gives
// ErrNoTimes.
func ReadReplay(r io.Reader) (Recording, error) {
	return readReplay(r, MaxReplay, MaxReplayBytes)
}

func readReplay(r io.Reader, maxTimes int, maxBytes int64) (Recording, error) {
	limited := &io.LimitedReader{R: r, N: maxBytes + 1}
	f := replayFile{table: textfile.NewTable(textfile.WithoutComments(limited)), maxTimes: maxTimes}
	f.read()
	if limited.N == 0 {
		f.end(fmt.Errorf("%w: more than %d bytes", ErrLongReplay, maxBytes))
	}
	if len(f.times) == 0 && len(f.problems) == 0 {
		return Recording{}, ErrNoTimes
	}
	if len(f.problems) > 0 {
		return Recording{}, errors.Join(f.problems...)
	}
	return Recording{Times: f.times, Column: f.where(), Unit: f.unit.name, Guessed: f.guessed, Whole: !f.fractions && !f.points, Moments: f.moments}, nil
}

// replayFile is what was read of a file so far.
type replayFile struct {
	table *textfile.Table
	layout
	maxTimes    int
	line        int // of the last row
	first       instant
	known       bool // first is set
	times       []time.Duration
	last        time.Duration
	moments     int  // times that differ from the one before
	fractions   bool // of a second
	belowHeader bool // the last row was a header or a title
	problems    []error
	done        bool
}

// read looks at the first rows as a whole, and then takes all of them, one by one.
func (f *replayFile) read() {
	var head []textfile.Row
	var err error
	for len(head) < headRows && err == nil {
		var row textfile.Row
		if row, err = f.next(); err == nil {
			head = append(head, row.Clone())
		}
	}
	var unclear error
	if f.layout, unclear = layoutOf(head, f.table.Separator()); unclear != nil {
		f.fail(unclear)
		return
	}
	for i := f.begin; i < len(head) && !f.done; i++ {
		f.take(&head[i])
	}
	for !f.done && err == nil {
		var row textfile.Row
		if row, err = f.next(); err == nil {
			f.take(&row)
		}
	}
	if err != nil && !errors.Is(err, io.EOF) {
		f.endAt(err)
	}
}

// next returns the next row. A quotation mark that stands alone matters only in front of the times: a log has many behind them.
func (f *replayFile) next() (textfile.Row, error) {
	row, err := f.table.Next()
	for err == nil && f.isDecoration(&row) {
		row, err = f.table.Next()
	}
	f.belowHeader = err == nil && len(f.times) == 0 && isHeader(row.Cells)
	if errors.Is(err, textfile.ErrQuotes) && len(row.Cells) > f.column {
		err = nil
	}
	if err == nil {
		f.line = row.Line
	}
	return row, err
}

// isDecoration reports whether a row is psql's rule or footer. Further down, dashes are a missing value.
func (f *replayFile) isDecoration(row *textfile.Row) bool {
	first := row.Cells[0]
	return len(row.Cells) == 1 && (f.belowHeader && textfile.IsPsqlRule(first) || textfile.IsPsqlFooter(first))
}

// take reads one row.
func (f *replayFile) take(row *textfile.Row) {
	if f.column >= len(row.Cells) {
		f.fail(row.At(f.column, fmt.Errorf("%w: it has no column %d", ErrBadTime, f.column+1)))
		return
	}
	if f.width == 1 && len(row.Cells) > 1 && row.Cells[1] != "" {
		f.fail(row.At(1, errSecondCell))
		return
	}
	if err := f.arrive(row.Cells[f.column]); err != nil {
		f.fail(row.At(f.column, err))
	}
}

var errSecondCell = errors.New("a second cell, where the lines before have one; write a number with a comma in quotation marks, or with a point")

// arrive adds the arrival of a cell.
func (f *replayFile) arrive(text string) error {
	at, err := f.instant(text)
	if err != nil {
		return err
	}
	f.fractions = f.fractions || at.nanos != 0
	if !f.known {
		f.first, f.known = at, true
	}
	if at.seconds-f.first.seconds > int64(MaxSpan/time.Second) { // both within +-2^38: years have four digits
		return fmt.Errorf("%w: %q", ErrLongSpan, text)
	}
	due := time.Duration(at.seconds-f.first.seconds)*time.Second + time.Duration(at.nanos-f.first.nanos)
	if at.seconds < f.first.seconds || due < f.last { // the first says so where due has overflowed
		return fmt.Errorf("%w: %q", ErrOrder, text)
	}
	if due >= MaxSpan {
		return fmt.Errorf("%w: %q", ErrLongSpan, text)
	}
	if len(f.times) == f.maxTimes {
		f.done = true
		return fmt.Errorf("%w: more than %d arrivals", ErrLongReplay, f.maxTimes)
	}
	if due != f.last || len(f.times) == 0 {
		f.moments++
	}
	f.times, f.last = append(f.times, due), due
	return nil
}

// fail notes a problem.
func (f *replayFile) fail(err error) {
	f.problems = append(f.problems, err)
	if len(f.problems) == MaxReplayProblems {
		f.done = true
		f.problems = append(f.problems, fmt.Errorf("reading ended after %d problems", MaxReplayProblems))
	}
}

// endAt notes an error of reading, with the line that could not be read where the error does not have one.
func (f *replayFile) endAt(err error) {
	if place := new(textfile.PlaceError); !errors.As(err, &place) {
		err = &textfile.PlaceError{Line: f.line + 1, Err: err}
	}
	f.problems, f.done = append(f.problems, err), true
}

// end notes a problem that ends the reading, whatever was found before.
func (f *replayFile) end(err error) {
	f.problems, f.done = append(f.problems, &textfile.PlaceError{Line: f.line, Err: err}), true
}

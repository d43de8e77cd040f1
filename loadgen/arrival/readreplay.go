package arrival

import (
	"io"
	"time"

	"spillway/internal/input/recording"
)

// Limits of ReadReplay, in addition to MaxReplay.
const (
	// MaxReplayBytes limits the size of a file of arrival times: MaxReplay lines of about 100
	// bytes.
	MaxReplayBytes = recording.MaxBytes
	// MaxReplayProblems limits the number of reported problems, since a file in the wrong format
	// has one on every line.
	MaxReplayProblems = recording.MaxProblems
)

// Errors about the layout of a file of arrival times, or about one time in it, wrapped in a
// textfile.PositionError.
var (
	// ErrWhichColumn is returned when it is unclear which of several columns holds the times.
	ErrWhichColumn = recording.ErrWhichColumn
	// ErrCounts is returned for a file with a rate or count for each interval instead of individual
	// arrival times.
	ErrCounts = recording.ErrCounts
	// ErrBadTime is returned for a value that is neither a decimal number nor a date with a time of
	// day.
	ErrBadTime = recording.ErrBadTime
	// ErrTimeRange is returned for a number that overflows a 64-bit nanosecond clock.
	ErrTimeRange = recording.ErrTimeRange
	// ErrMixedTimes is returned for a time whose notation differs from that of most of the file.
	ErrMixedTimes = recording.ErrMixedTimes
)

// Recording is the result of ReadReplay.
type Recording struct {
	Times  []time.Duration // non-decreasing offsets from the first arrival, for NewReplay
	Column string          // the time column, such as: column 2, "time"
	Unit   string          // the unit in which the times were read, such as: milliseconds
	// Guessed is true if the file does not indicate the unit of its numbers, so seconds were
	// assumed.
	Guessed bool
	// Whole is true if no time has a fractional part.
	Whole bool
	// Moments is the number of distinct times.
	Moments int
	// Sorted is true if the rows were in another order than Times.
	Sorted bool
}

// ReadReplay reads arrival times from a table and returns them as offsets from the first.
//
//	# what follows a number sign is a comment
//	id,time,size                           the header names the column; time_ms would hold milliseconds
//	17,2026-03-01T12:00:00.000Z,512
//	18,2026-03-01T12:00:00.250Z,480        -> 0s, 250ms
//
// The times are either numbers (with any origin, truncated to nanoseconds) or dates with a time of
// day; one file cannot mix the two. Unless a header indicates otherwise, they are in the only
// column of dates, or else in the first column. Numbers are seconds, unless they are milliseconds,
// microseconds or nanoseconds since 1970. The table may be CSV or a similar format, including
// psql's aligned output; see package textfile.
//
// A column of dates is joined with one of times of day. Rows in any order are sorted, unless that
// could hide a wrong column or a clock adjustment: plain numbers that are not named as times, and
// local times that repeat an hour, give ErrOrder.
//
// If the first rows leave the reading open, as they do the order of day and month in 01/02/2026, r must
// be an io.Seeker at its start, so that each reading can be tried.
//
// The problems of rows are returned together, joined, each as a textfile.PositionError; reading stops after
// MaxReplayProblems. Errors wrap ErrBadTime, ErrTimeRange, ErrMixedTimes, ErrWhichColumn, ErrCounts,
// ErrOrder, ErrLongSpan, ErrLongReplay, or an error of package textfile. A file without times gives
// ErrNoTimes.
func ReadReplay(r io.Reader) (Recording, error) {
	a, err := recording.ReadArrivals(r, "")
	return Recording{Times: a.Times, Column: a.Column, Unit: a.Unit, Guessed: a.Guessed, Whole: a.Whole, Moments: a.Moments, Sorted: a.Sorted}, err
}

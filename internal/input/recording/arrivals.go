package recording

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"spillway/internal/input/textfile"
)

// Errors about a sequence of arrivals. Package arrival has released them.
var (
	// ErrNoTimes is returned when there is no arrival at all.
	ErrNoTimes = errors.New("no arrival times")
	// ErrOrder is returned for an arrival that precedes the previous one or the start.
	ErrOrder = errors.New("arrival times are out of order")
	// ErrLongReplay is returned for more than MaxArrivals arrivals, or more bytes than MaxBytes.
	ErrLongReplay = errors.New("the replay is too long")
	// ErrLongSpan is returned for a span above maxReplaySpan.
	ErrLongSpan = errors.New("the span is above 104 days")
)

// Arrivals is a file with one row for each message. It has the fields of arrival.Recording.
type Arrivals struct {
	Times   []time.Duration // non-decreasing offsets from the first arrival
	Column  string          // the time column, such as: column 2, "time"
	Unit    string          // the unit in which the times were read, such as: milliseconds
	Guessed bool            // the file does not indicate the unit of its numbers, so seconds were assumed
	Whole   bool            // no time has a fractional part
	Start   *Start          // of the first arrival; nil if the times are no dates
	Moments int             // number of distinct times
}

// ReadArrivals implements arrival.ReadReplay, which describes the format and the errors.
func ReadArrivals(r io.Reader) (Arrivals, error) {
	return openFile(r, MaxBytes).readArrivals(MaxArrivals, maxReplaySpan)
}

func (f *file) readArrivals(maxTimes int, maxSpan time.Duration) (Arrivals, error) {
	a := arrivalsFile{file: f, maxTimes: maxTimes, maxSpan: maxSpan}
	a.read()
	if err := f.checkSize(); err != nil {
		a.problems = append(a.problems, err)
	}
	if len(a.problems) > 0 {
		return Arrivals{}, errors.Join(a.problems...)
	}
	if len(a.times) == 0 {
		return Arrivals{}, ErrNoTimes
	}
	if cap(a.times) > 2*len(a.times) {
		a.times = slices.Clone(a.times)
	}
	oldest := a.first
	if a.newestFirst {
		oldest.seconds -= int64(a.last / time.Second)
		slices.Reverse(a.times)
		for i, beforeNewest := range a.times {
			a.times[i] = a.last - beforeNewest
		}
	}
	return Arrivals{
		Times: a.times, Column: f.describeColumn(f.column), Unit: f.unit.name, Guessed: f.unitGuessed,
		Whole: !a.hasFractions && !f.hasDecimalPoint, Moments: a.distinctTimes, Start: oldest.asStart(f.zoned || !f.dates),
	}, nil
}

// manyArrivals is the count at which room for the limit is reserved. Growing further in steps would
// leave several times as much garbage.
const manyArrivals = 1_000_000

// arrivalsFile holds the state of reading arrivals.
type arrivalsFile struct {
	*file

	maxTimes      int
	maxSpan       time.Duration // MaxSpan or maxReplaySpan
	newestFirst   bool
	first         instant
	hasFirst      bool            // whether first is set
	times         []time.Duration // distances from first
	last          time.Duration
	distinctTimes int  // number of distinct times
	hasFractions  bool // some time has a fraction of a second
	problems      []error
	done          bool
}

// read parses every row.
func (f *arrivalsFile) read() {
	switch {
	case f.layoutErr != nil:
		f.addProblem(f.layoutErr)
		return
	case len(f.series) > 0:
		f.addProblem(f.head[0].At(f.series[0], ErrCounts))
		return
	case f.parser.order == unknownOrder && isLocalDate(f.firstTime()):
		f.addProblem(f.head[0].At(f.column, fmt.Errorf("%w: %.40q; %s", ErrBadTime, f.firstTime(), adviceOnDateOrder)))
		return
	}
	f.newestFirst = isDescending(f.gaps(f.head))
	for row, err := range f.rows {
		if err != nil {
			f.problems = append(f.problems, err)
			return
		}
		if f.parseRow(row); f.done {
			return
		}
	}
	if err := f.checkTotals(); err != nil {
		f.addProblem(err)
	}
}

// isDescending reports whether times go back more than once, and never forward.
func isDescending(gaps []time.Duration) bool {
	back := 0
	for _, gap := range gaps {
		if gap > 0 {
			return false
		}
		if gap < 0 {
			back++
		}
	}
	return back > 1
}

// checkTotals rejects a last row of totals, which would add an arrival long after the others. It is
// recognised by its label or, below enough rows to rule out chance, by being their sum.
func (f *arrivalsFile) checkTotals() error {
	const minMoments, tolerance = 10, 1e-9
	if err := f.table.CheckTotals(); err != nil || f.distinctTimes <= minMoments || len(f.problems) > 0 || f.newestFirst {
		return err
	}
	first := float64(f.first.seconds) + time.Duration(f.first.nanos).Seconds()
	sum := 0.0
	last := first + f.last.Seconds()
	for _, at := range f.times[:len(f.times)-1] {
		sum += first + at.Seconds()
	}
	if math.Abs(sum-last) >= tolerance*last {
		return nil
	}
	return &textfile.PositionError{Line: f.line, Err: textfile.ErrTotals}
}

// parseRow adds the arrival in one row.
func (f *arrivalsFile) parseRow(row *textfile.Row) {
	if f.column >= len(row.Cells) {
		f.addProblem(row.At(f.column, fmt.Errorf("%w: it has no column %d", ErrBadTime, f.column+1)))
		return
	}
	if f.width == 1 && len(row.Cells) > 1 && row.Cells[1] != "" {
		f.addProblem(row.At(1, errSecondCell))
		return
	}
	if err := f.addArrival(row.Cells[f.column]); err != nil {
		f.addProblem(row.At(f.column, err))
	}
}

var errSecondCell = errors.New("unexpected second cell, since earlier lines have only one; put a number with a decimal comma in quotes, or use a decimal point")

// addArrival adds the arrival in one cell.
func (f *arrivalsFile) addArrival(text string) error {
	at, err := f.parseInstant(text)
	if err != nil {
		return err
	}
	f.hasFractions = f.hasFractions || at.nanos != 0
	if !f.hasFirst {
		f.first = at
		f.hasFirst = true
	}
	due := at.since(f.first)
	if f.newestFirst {
		due = -due
	}
	if due < f.last {
		return f.orderError(text, at, f.last-due)
	}
	if due >= f.maxSpan {
		return f.spanError(text)
	}
	if len(f.times) == f.maxTimes {
		f.done = true
		return fmt.Errorf("%w: more than %d arrivals", ErrLongReplay, f.maxTimes)
	}
	if due != f.last || len(f.times) == 0 {
		f.distinctTimes++
	}
	if len(f.times) == manyArrivals {
		f.times = slices.Grow(f.times, f.maxTimes-manyArrivals)
	}
	f.times = append(f.times, due)
	f.last = due
	return nil
}

// spanError reports a time that is too long after the first.
func (f *arrivalsFile) spanError(text string) error {
	switch {
	case f.maxSpan == maxReplaySpan:
		return fmt.Errorf("%w: %q", ErrLongSpan, text)
	case f.unitGuessed:
		return fmt.Errorf("%w up to %q; if its times are not seconds, name the column time_ms, time_us or time_ns", errLongTraffic, text)
	default:
		return fmt.Errorf("%w up to %q; export a year or less", errLongTraffic, text)
	}
}

// orderError reports a time that is out of order by a distance.
func (f *arrivalsFile) orderError(text string, at instant, distance time.Duration) error {
	if f.dates && !f.zoned && distance <= time.Hour && distance > time.Hour/2 && mayChangeClocks(at, 0) {
		return fmt.Errorf("%w: %q; %s", ErrOrder, text, adviceOnClockChange)
	}
	return fmt.Errorf("%w: %q", ErrOrder, text)
}

// addProblem records a problem. Reading continues until there are MaxProblems.
func (f *arrivalsFile) addProblem(err error) {
	f.problems = append(f.problems, err)
	if len(f.problems) == MaxProblems {
		f.done = true
		f.problems = append(f.problems, fmt.Errorf("stopped reading after %d problems", MaxProblems))
	}
}

package recording

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"spillway/internal/input/textfile"
)

// Errors about a sequence of arrivals. Package arrival has released them.
var (
	// ErrNoTimes is returned when there is no arrival at all.
	ErrNoTimes = errors.New("no arrival times")
	// ErrOrder is returned for an arrival that precedes the previous one or the start. A file is sorted
	// instead, unless its column may hold something else than times, or the clocks may have changed.
	ErrOrder = errors.New("arrival times are out of order")
	// ErrLongReplay is returned for more than MaxArrivals arrivals, or more bytes than MaxBytes.
	ErrLongReplay = errors.New("the replay is too long")
	// ErrLongSpan is returned for a span above maxReplaySpan.
	ErrLongSpan = errors.New("the span is above 104 days")
)

// Arrivals is a file with one row for each message. It has the fields of arrival.Recording, and more.
type Arrivals struct {
	Times   []time.Duration // non-decreasing offsets from the first arrival
	Column  string          // the time column, such as: column 2, "time"
	Unit    string          // the unit in which the times were read, such as: milliseconds
	Guessed bool            // the file does not indicate the unit of its numbers, so seconds were assumed
	Whole   bool            // no time has a fractional part
	Start   *Start          // of the first arrival; nil if the times are no dates
	Moments int             // number of distinct times
	Sorted  bool            // the rows were in another order than Times
	Line    int             // of the header, or else of the first row
}

// firstGaps returns the gaps between as many of the oldest arrivals as detect a layout.
func (a *Arrivals) firstGaps() []time.Duration {
	return gapsBetween(a.Times[:min(len(a.Times), headRows)])
}

// ReadArrivals implements arrival.ReadReplay, which describes the format and the errors.
func ReadArrivals(r io.Reader) (Arrivals, error) {
	return openFile(r, MaxBytes).readArrivals(MaxArrivals, maxReplaySpan)
}

func (f *file) readArrivals(maxTimes int, maxSpan time.Duration) (Arrivals, error) {
	switch {
	case f.layoutErr != nil:
		return Arrivals{}, errors.Join(f.layoutErr)
	case len(f.series) > 0:
		return Arrivals{}, errors.Join(f.head[0].At(f.series[0], ErrCounts))
	case f.undated:
		return Arrivals{}, errors.Join(f.head[0].At(f.column, fmt.Errorf("%w: %.40q has no date; add a column with dates such as 2026-03-01", ErrBadTime, cell(f.head[0].Cells, f.column))))
	}

	a := f.parseRows(maxTimes, maxSpan)
	if err := f.checkSize(); err != nil {
		a.problems = append(a.problems, err)
	}
	if len(a.problems) > 0 {
		return Arrivals{}, errors.Join(a.problems...)
	}
	if len(a.times) == 0 {
		return Arrivals{}, fmt.Errorf("%w; write one row with a time for each message", ErrNoTimes)
	}

	arrivals := Arrivals{
		Column: f.describeTimes(), Unit: f.unit.name, Guessed: f.unitGuessed, Line: f.headerLine, Sorted: a.stepsBack > 0,
		Whole: !a.hasFractions && !a.notation.hasDecimalPoint, Start: a.oldest.asStart(f.zoned || !f.dates),
	}
	arrivals.Times, arrivals.Moments = a.sorted()
	if err := cmp.Or(a.checkClockChange(), a.checkDays(&arrivals), f.checkSortedSeries(&arrivals)); err != nil {
		return Arrivals{}, errors.Join(err)
	}
	return arrivals, nil
}

// parseRows parses every row. Dates such as 01/02/2026 are read in both orders, until one tells the day
// from the month.
func (f *file) parseRows(maxTimes int, maxSpan time.Duration) *arrivalsFile {
	a := &arrivalsFile{file: f, notation: f.notation, maxTimes: maxTimes, maxSpan: maxSpan, maySort: f.surelyHasTimes()}
	a.newestFirst = isDescending(f.gaps(f.head))
	var asDayFirst *arrivalsFile
	if f.parser.order == unknownOrder && isLocalDate(f.firstTime()) {
		asDayFirst = new(*a)
		asDayFirst.notation.parser = dateParser{order: dayFirst}
	}

	for row, err := range f.rows {
		if err != nil {
			a.problems = append(a.problems, err)
			return a
		}
		if asDayFirst != nil {
			a, asDayFirst = tellDateOrder(row, a, asDayFirst)
		}
		if a.parseRow(row); a.done && (asDayFirst == nil || asDayFirst.done) {
			return a
		}
	}

	if asDayFirst != nil {
		a.problems = []error{f.head[0].At(f.dayColumn(), fmt.Errorf("%w: %.40q; %s", ErrBadTime, f.firstTime(), adviceOnDateOrder))}
	} else if err := a.checkTotals(); err != nil {
		a.addProblem(err)
	}
	return a
}

// tellDateOrder returns the reading that a row shows to be right, and nil. If the row fits both, it
// returns both, and has the second parse it.
func tellDateOrder(row *textfile.Row, asMonthFirst, asDayFirst *arrivalsFile) (reading, other *arrivalsFile) {
	text, _ := asDayFirst.timeText(row.Cells) // parseRow reports the error
	switch dateOrderOf([]string{text}) {
	case monthFirst:
		return asMonthFirst, nil
	case dayFirst:
		return asDayFirst, nil
	default:
		asDayFirst.parseRow(row)
		return asMonthFirst, asDayFirst
	}
}

// arrivalsFile holds the state of reading arrivals.
type arrivalsFile struct {
	*file
	sequence

	notation     notation // a copy of the file's, since it learns from each row
	maxTimes     int
	maxSpan      time.Duration // MaxSpan or maxReplaySpan
	maySort      bool
	newestFirst  bool // the order that rows must keep unless maySort is set
	hasFractions bool // some time has a fraction of a second
	problems     []error
	done         bool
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
	if err := f.table.CheckTotals(); err != nil || f.stepsForward+f.stepsBack < minMoments || len(f.problems) > 0 {
		return err
	}
	first := float64(f.first.seconds) + time.Duration(f.first.nanos).Seconds()
	sum := 0.0
	last := first + f.times[len(f.times)-1].Seconds()
	for _, at := range f.times[:len(f.times)-1] {
		sum += first + at.Seconds()
	}
	if math.Abs(sum-last) >= tolerance*last {
		return nil
	}
	return &textfile.PositionError{Line: f.line, Cell: f.describeTimes(), Err: textfile.ErrTotals}
}

// parseRow adds the arrival in one row.
func (f *arrivalsFile) parseRow(row *textfile.Row) {
	switch {
	case f.done:
	case f.column >= len(row.Cells):
		f.addProblem(row.At(f.column, fmt.Errorf("%w: the line ends before this column; complete or remove it", ErrBadTime)))
	case f.width == 1 && len(row.Cells) > 1 && row.Cells[1] != "":
		f.addProblem(row.At(1, errSecondCell))
	default:
		if err := f.addArrival(row); err != nil {
			f.addProblem(row.At(f.columnAtFault(row.Cells), err))
		}
	}
}

var errSecondCell = errors.New("unexpected second cell, since earlier lines have only one; put a number with a decimal comma in quotes, or use a decimal point")

// addArrival adds the arrival of a row that has a time column.
func (f *arrivalsFile) addArrival(row *textfile.Row) error {
	text, err := f.timeText(row.Cells)
	if err != nil {
		return err
	}
	at, err := f.notation.parseInstant(text)
	if err != nil {
		return withAdviceOnTime(err)
	}
	f.hasFractions = f.hasFractions || at.nanos != 0

	step := f.stepTo(at)
	isOutOfOrder := step != 0 && (step < 0) != f.newestFirst
	switch {
	case isOutOfOrder && !f.maySort:
		return fmt.Errorf("%w: %.40q; if this column has the arrival times, sort the rows, or keep only it and name it time_s or time_ms; if not, remove it", ErrOrder, text)
	case f.spanWith(at) >= f.maxSpan:
		return f.spanError(text)
	case len(f.times) == f.maxTimes:
		f.done = true
		return fmt.Errorf("%w: more than %d arrivals; export a shorter time", ErrLongReplay, f.maxTimes)
	}

	f.watchClockChange(row, text, at, step)
	f.add(at, f.maxTimes)
	return nil
}

// spanError reports a time that is too far from another.
func (f *arrivalsFile) spanError(text string) error {
	switch {
	case f.maxSpan == maxReplaySpan:
		return fmt.Errorf("%w: %q; correct a wrong time, or export a shorter period", ErrLongSpan, text)
	case f.unitGuessed:
		return fmt.Errorf("%w up to %q; if its times are not seconds, name the column time_ms, time_us or time_ns", errLongTraffic, text)
	default:
		return fmt.Errorf("%w up to %q; correct a wrong date, or export a year or less", errLongTraffic, text)
	}
}

// addProblem records a problem. Reading continues until there are MaxProblems.
func (f *arrivalsFile) addProblem(err error) {
	f.problems = append(f.problems, err)
	if len(f.problems) == MaxProblems {
		f.done = true
		f.problems = append(f.problems, fmt.Errorf("stopped reading after %d problems", MaxProblems))
	}
}

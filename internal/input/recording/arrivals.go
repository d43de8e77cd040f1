package recording

import (
	"cmp"
	"errors"
	"fmt"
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
	Times        []time.Duration // non-decreasing offsets from the first arrival
	Column       string          // the time column, such as: column 2, "time"
	ColumnNumber int             // of that column, from 1
	Unit         string          // the unit in which the times were read, such as: milliseconds
	Guessed      bool            // the file does not indicate the unit of its numbers, so seconds were assumed
	Whole        bool            // no time has a fractional part
	Start        *Start          // of the first arrival; nil if the times are no dates
	Moments      int             // number of distinct times
	Sorted       bool            // the rows were in another order than Times
	Notes        []string        // what was sorted, left out or assumed
}

func (f *file) readArrivals() (Traffic, error) {
	if f.undated {
		return Traffic{}, errors.Join(f.head[0].At(f.column, fmt.Errorf("%w: %.40q has no date; add a column with dates such as 2026-03-01", ErrBadTime, cell(f.head[0].Cells, f.column))))
	}
	if err := f.checkDateOrder(ifOneFits); err != nil {
		return Traffic{}, err
	}

	a := &arrivalsFile{file: f, maySort: f.surelyHasTimes()}
	if a.parseRows(); len(a.problems) > 0 {
		return Traffic{}, errors.Join(a.problems...)
	}
	if len(a.times) == 0 {
		return Traffic{}, fmt.Errorf("%w; write one row with a time for each message", ErrNoTimes)
	}

	arrivals := &Arrivals{
		Column: f.describeTimes(), ColumnNumber: f.column + 1, Unit: f.unit.name, Guessed: f.unitGuessed, Sorted: a.stepsBack > 0,
		Whole: !f.hasFractions, Start: a.oldest.asStart(!f.hasLocalTimes()),
	}
	arrivals.Times, arrivals.Moments = a.sorted()
	if arrivals.Sorted {
		arrivals.Notes = []string{noteOnSorting}
	}
	if err := cmp.Or(a.checkClockChange(), f.checkDays(arrivals), f.checkUnit(arrivals)); err != nil {
		return Traffic{}, err
	}
	return Traffic{Arrivals: arrivals}, nil
}

func (f *arrivalsFile) parseRows() {
	for row, err := range f.rows {
		if err != nil {
			f.problems = append(f.problems, cmp.Or(f.checkSize(), err))
			return
		}
		if f.parseRow(row); f.done {
			return
		}
	}

	if err := cmp.Or(f.checkSize(), f.checkTotals()); err != nil {
		f.addProblem(err)
	}
}

// checkUnit asks for the unit of plain numbers that are unlikely to be seconds: they would last for months, or are whole and
// more than a second apart. A replay has the length of its part to judge by.
func (f *file) checkUnit(a *Arrivals) error {
	const maxGuessedSpan = 32 * day
	span := a.Times[len(a.Times)-1]
	isSparse := a.Whole && span > time.Duration(len(a.Times))*time.Second
	if a.Guessed && !f.isReplay && (isSparse || span > maxGuessedSpan) {
		return f.askForUnit(never, "time_s", "time_ms", "time_us")
	}
	return nil
}

func (f *file) askForUnit(settling settling, names ...string) error {
	for i, name := range names {
		names[i] = stating(f.column, name)
	}
	return ask(fmt.Errorf("what is the unit of the times in %s?", f.describeColumn(f.column)), settling, names...)
}

// arrivalsFile holds the state of reading arrivals.
type arrivalsFile struct {
	*file
	sequence

	maySort  bool
	problems []error
	done     bool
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
	case f.column >= len(row.Cells):
		f.addProblem(row.At(f.column, fmt.Errorf("%w: the line ends before this column; complete or remove it", ErrBadTime)))
	case f.width == 1 && len(row.Cells) > 1 && row.Cells[1] != "":
		f.addProblem(row.At(1, errSecondCell))
	default:
		if err := f.addArrival(row); err != nil {
			f.addProblem(row.At(f.column, err))
		}
	}
}

var errSecondCell = errors.New("unexpected second cell, since earlier lines have only one; put a number with a decimal comma in quotes, or use a decimal point")

// addArrival adds the arrival of a row that has a time column.
func (f *arrivalsFile) addArrival(row *textfile.Row) error {
	text := f.timeText(row.Cells)
	at, err := f.parseInstant(text)
	if err != nil {
		return withAdviceOnTime(err)
	}

	step := f.stepTo(at)
	switch {
	case step < 0 && !f.maySort:
		return fmt.Errorf("%w: %.40q; if this column has the arrival times, end the file's name with %s, or another unit", ErrOrder, text, stating(f.column, "time_s"))
	case f.spanWith(at) >= f.maxSpan:
		return f.spanError(text)
	case len(f.times) == f.maxArrivals:
		f.done = true
		return fmt.Errorf("%w: more than %d arrivals; export a shorter time", ErrLongReplay, f.maxArrivals)
	}

	f.watchClockChange(row, text, at, step)
	f.add(at, f.maxArrivals)
	return nil
}

// spanError reports a time that is too far from another.
func (f *arrivalsFile) spanError(text string) error {
	switch {
	case f.maxSpan == maxReplaySpan:
		return fmt.Errorf("%w: %q; correct a wrong time, or export a shorter period", ErrLongSpan, text)
	case f.unitGuessed:
		return fmt.Errorf("%w up to %q; if its times are not seconds, end the file's name with %s, or another unit", errLongTraffic, text, stating(f.column, "time_ms"))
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

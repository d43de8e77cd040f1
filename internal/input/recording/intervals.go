package recording

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"spillway/internal/input/textfile"
)

// Intervals is a file with a rate or count for each interval.
type Intervals struct {
	Step  time.Duration // length of an interval, in whole seconds
	Rates []float64     // messages per second in each interval, oldest first; at least two, and not all 0
	// Reading says how the columns were read, such as: column 2, "count" as messages per 1 min, and
	// column 1, "time" as dates.
	Reading string
	Notes   []string // what was filled in or corrected
}

// sample is one row of a series.
type sample struct {
	line      int
	timeText  string
	valueText string
	local     instant       // the time as written
	at        time.Duration // from the first row
	value     float64       // NaN if it is missing
}

func (s *sample) errorf(format string, args ...any) error {
	return &textfile.PositionError{Line: s.line, Err: fmt.Errorf(format, args...)}
}

// intervalsFile holds the state of reading a series.
type intervalsFile struct {
	*file

	clock       clock
	valueColumn int
	valueUnit   string // the unit in the cells, if any
	samples     []sample
	step        time.Duration
	notes       []string
}

func (f *file) readIntervals(maxIntervals int) (*Intervals, error) {
	s := intervalsFile{file: f, clock: f.clockOf(f.head)}
	collect := func() error { return s.collect(maxIntervals) }
	for _, stage := range []func() error{s.chooseSeries, collect, s.parseTimes, s.parseValues, s.findStep, s.sortByTime} {
		if err := stage(); err != nil {
			return nil, err
		}
	}
	values, err := s.evenValues(maxIntervals)
	if err != nil {
		return nil, err
	}
	period, err := s.period(values)
	if err != nil {
		return nil, err
	}
	for i := range values {
		values[i] /= period.Seconds()
	}
	per := strings.TrimPrefix(stepText(period), "1 ")
	reading := fmt.Sprintf("%s as messages per %s, and %s as %s", f.describeColumn(s.valueColumn), per, f.describeColumn(f.column), s.clock.describe())
	return &Intervals{Step: s.step, Rates: values, Reading: reading, Notes: s.notes}, nil
}

// chooseSeries takes the only series, or the one that the user has named. A sum would be a guess: the
// others may be the same messages, delivered or acked.
func (f *intervalsFile) chooseSeries() error {
	series := f.series
	if len(series) > 1 {
		series = slices.DeleteFunc(slices.Clone(series), func(i int) bool { return !answerName.MatchString(f.name(i)) })
	}
	if len(series) != 1 {
		return fmt.Errorf("which of its %d series is the traffic, such as %s or %s? keep only that column or their sum, or name that one msg/s, msg/min or count",
			len(f.series), f.describeColumn(f.series[0]), f.describeColumn(f.series[1]))
	}
	f.valueColumn = series[0]
	return nil
}

// collect keeps the time and the value of each row as text, since a later row may decide how to read
// them.
func (f *intervalsFile) collect(maxIntervals int) error {
	const maxCell = 64 // longer than any time or number; bounds the memory
	keep := func(text string) string { return strings.Clone(text[:min(len(text), maxCell)]) }
	for row, err := range f.rows {
		switch {
		case err != nil:
			return err
		case len(f.samples) == maxIntervals:
			return errManyIntervals(maxIntervals)
		case cell(row.Cells, f.width) != "":
			return row.At(f.width, errors.New("more cells than earlier lines have; put a number with a comma in quotes"))
		}
		f.samples = append(f.samples, sample{line: row.Line, timeText: keep(f.clock.text(row.Cells)), valueText: keep(cell(row.Cells, f.valueColumn))})
	}
	return cmp.Or(f.checkSize(), f.table.CheckTotals())
}

func errManyIntervals(limit int) error {
	return fmt.Errorf("it has more than %d intervals; export a shorter time, or longer intervals", limit)
}

// parseTimes parses the times. If dates such as 01/02/2026 leave their order open, it takes the one in
// which the days follow each other; in the other, they are a month apart.
func (f *intervalsFile) parseTimes() error {
	if f.clock.unitGuessed && f.clock.scale == 0 && isNumber(f.samples[0].timeText) {
		return fmt.Errorf("what is the unit of the times in %s? name the column time_s, time_ms, minute or hour", f.describeColumn(f.column))
	}
	if f.clock.parser.order != unknownOrder || !isLocalDate(f.samples[0].timeText) {
		return f.parseTimesAs(f.clock.parser.order)
	}
	span := func() time.Duration { return f.samples[len(f.samples)-1].at.Abs() }
	if f.parseTimesAs(monthFirst) != nil {
		return f.parseTimesAs(dayFirst)
	}
	monthFirstSpan := span()
	if f.parseTimesAs(dayFirst) == nil && span() < monthFirstSpan {
		return nil
	}
	return f.parseTimesAs(monthFirst)
}

func (f *intervalsFile) parseTimesAs(order dateOrder) (err error) {
	f.clock.parser = dateParser{order: order}
	for i := range f.samples {
		s := &f.samples[i]
		if s.local, err = f.clock.parse(s.timeText); err != nil {
			return s.errorf("%w", err)
		}
		if i > 0 {
			previous := &f.samples[i-1]
			s.at = max(-maxSpan, min(previous.at+f.clock.between(previous.local, s.local), maxSpan))
		}
	}
	return nil
}

func (f *intervalsFile) parseValues() error {
	numbers := f.decimalMarkOfValues()
	for i := range f.samples {
		s := &f.samples[i]
		if isMissing(s.valueText) {
			s.value = math.NaN()
			continue
		}
		value, unit, err := parseValue(s.valueText, &numbers)
		if errors.Is(err, textfile.ErrAmbiguousNumber) {
			return s.errorf("%s", questionOnMark(s.valueText))
		}
		if err != nil {
			return s.errorf("%w", err)
		}
		if f.valueUnit = cmp.Or(f.valueUnit, unit); unit != "" && unit != f.valueUnit {
			return s.errorf("%q has another unit than the %s above it; use one unit", s.valueText, f.valueUnit)
		}
		s.value = value
	}
	return nil
}


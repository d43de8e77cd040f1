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

var errManyIntervals = fmt.Errorf("it has more than %d intervals; export a shorter time, or longer intervals", MaxIntervals)

// Intervals is a file with a rate or count for each interval.
type Intervals struct {
	Step  time.Duration // length of an interval, in whole seconds
	Rates []float64     // messages per second in each interval, oldest first; at least two, and not all 0
	// Reading says how the columns were read, such as: column 2, "count" as messages per 1 min, and
	// column 1, "time" as dates.
	Reading string
	Notes   []string // what was filled in or corrected
	Start   *Start   // of the first interval; nil if the times are no dates
}

// intervalsFile holds the state of reading a series from a table.
type intervalsFile struct {
	*file
	timeline

	clock       clock
	valueColumn int
	valueUnit   string // the unit in the cells, if any

	aggregateColumn int // see findAggregateColumn
}

func (f *file) readIntervals() (*Intervals, error) {
	s := intervalsFile{file: f, clock: f.clockOf(f.head)}
	s.rowName = "line"
	s.timesName = f.describeTimes()
	s.wraps = f.undated
	s.localTimes = s.clock.hasLocalTimes()
	for _, stage := range []func() error{s.chooseSeries, s.collect, s.parseTimes, s.parseValues, s.arrange} {
		if err := stage(); err != nil {
			return nil, err
		}
	}
	known, err := s.knownValues()
	if err != nil {
		return nil, err
	}
	period, question := s.period(known)
	isCount := period == s.step && s.statedPeriod() == 0
	omitsZeros := isCount && areWhole(known) && isBucketName(f.name(f.column))
	values, err := s.evenValues(omitsZeros)
	dependsOnStep := isCount && !omitsZeros
	if err != nil || dependsOnStep {
		err = cmp.Or(s.checkStepChange(), err)
	}
	scale, scaleQuestion := s.scale()
	if err = cmp.Or(err, question, scaleQuestion); err != nil {
		return nil, err
	}

	intervals := s.intervalsOf(values, scale, period, s.timesName+" as "+s.clock.describe())
	if s.clock.undated {
		intervals.Start = nil
	}
	return intervals, nil
}

// intervalsOf turns values, each of which counts units of scale messages for a period, into rates.
func (t *timeline) intervalsOf(values []float64, scale float64, period time.Duration, readingOfTimes string) *Intervals {
	for i := range values {
		values[i] = values[i] * scale / period.Seconds()
	}
	unit := "messages"
	if scale > 1 {
		unit = fmt.Sprintf("units of %.0f messages", scale)
	}
	reading := fmt.Sprintf("%s as %s per %s, and %s", t.seriesName, unit, strings.TrimPrefix(stepText(period), "1 "), readingOfTimes)
	first := t.samples[slices.IndexFunc(t.samples, func(s sample) bool { return !math.IsNaN(s.value) })]
	return &Intervals{Step: t.step, Rates: values, Reading: reading, Notes: t.notes, Start: first.local.asStart(!t.localTimes)}
}

// collect keeps the time and the value of each row as text, since a later row may decide how to read
// them.
func (f *intervalsFile) collect() error {
	const maxCell = 64 // longer than any time or number; bounds the memory
	keep := func(text string) string { return strings.Clone(text[:min(len(text), maxCell)]) }
	for row, err := range f.rows {
		switch {
		case err != nil:
			return err
		case f.isPartOfAggregate(row):
			continue
		case len(f.samples) == MaxIntervals:
			return row.At(f.column, errManyIntervals)
		case cell(row.Cells, f.width) != "":
			return row.At(f.width, errors.New("more cells than earlier lines have; put a number with a comma in quotes"))
		}

		text, err := f.timeText(row.Cells)
		if err != nil {
			return row.At(f.column, err)
		}
		f.samples = append(f.samples, sample{line: row.Line, timeText: keep(text), valueText: keep(cell(row.Cells, f.valueColumn))})
	}
	return cmp.Or(f.checkSize(), f.table.CheckTotals())
}

// parseTimes parses the times. If dates such as 01/02/2026 leave their order open, it takes the one in
// which the days follow each other; in the other, they are a month apart.
func (f *intervalsFile) parseTimes() error {
	if f.clock.unitGuessed && f.clock.scale == 0 && isNumber(f.samples[0].timeText) {
		return fmt.Errorf("what is the unit of the times in %s? name the column time_s, time_ms, minute or hour", f.describeColumn(f.column))
	}
	order := f.clock.parser.order
	for i := 0; i < len(f.samples) && order == unknownOrder && isLocalDate(f.samples[i].timeText); i++ {
		order = dateOrderOf([]string{f.samples[i].timeText})
	}
	if order != unknownOrder || !isLocalDate(f.samples[0].timeText) {
		return f.parseTimesAs(order)
	}
	span := func() time.Duration {
		return slices.MaxFunc(f.samples, compareTimes).at - slices.MinFunc(f.samples, compareTimes).at
	}
	if err := f.parseTimesAs(monthFirst); err != nil {
		return err
	}
	monthFirstSpan := span()
	if f.parseTimesAs(dayFirst) == nil && span() < monthFirstSpan {
		f.notes = append(f.notes, "no date tells the day from the month, so they are read day first, which gives the shorter time")
		return nil
	}
	f.notes = append(f.notes, "no date tells the day from the month, so they are read month first")
	return f.parseTimesAs(monthFirst)
}

func (f *intervalsFile) parseTimesAs(order dateOrder) (err error) {
	f.clock.parser = dateParser{order: order}
	for i := range f.samples {
		s := &f.samples[i]
		if s.local, err = f.clock.parse(s.timeText); err != nil {
			return f.errorAt(s, "%w", withAdviceOnTime(err))
		}
		if i > 0 {
			previous := &f.samples[i-1]
			s.at = max(-maxDistance, min(previous.at+f.clock.between(previous.local, s.local), maxDistance))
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
			return f.errorIn(s, f.seriesName, errors.New(questionOnMark(s.valueText)))
		}
		if errors.Is(err, errBadValue) {
			err = fmt.Errorf("%w; write a plain number, or leave the cell empty", err)
		}
		if err != nil {
			return f.errorIn(s, f.seriesName, err)
		}
		if f.valueUnit = cmp.Or(f.valueUnit, unit); unit != "" && unit != f.valueUnit {
			return f.errorIn(s, f.seriesName, fmt.Errorf("%q has another unit than the %s above it; use one unit", s.valueText, f.valueUnit))
		}
		s.value = value
	}
	return nil
}

package recording

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// maxOffers limits the columns that a question offers, since each choice is a pass over the file.
const maxOffers = 4

// read decides what a file is, and reads it so. Apart from a statement, two things are proof: a column whose name or
// cells say what it measures, and times that no clock has made, which are arrivals. Anything else is a question.
func (f *file) read() (Traffic, error) {
	switch {
	case len(f.head) == 0:
		return f.readArrivals()
	case f.unitGuessed && f.hasSerialDates():
		return Traffic{}, f.askForUnit(ifOneFits, "time_serial", "time_s")
	case f.stated.arrivals:
		return f.readArrivals()
	case f.stated.valueColumn != noColumn && f.isReplay:
		return Traffic{}, errors.New("a replay needs one row for each arrival; only plan --traffic reads a rate or count")
	case f.stated.valueColumn != noColumn:
		return f.readIntervals(f.stated.valueColumn)
	}

	gaps := f.headGaps()
	columns := f.possibleSeries(gaps)
	if len(columns) == 0 {
		return f.readUnlessSeries()
	}
	column, isProven := f.provenSeries(columns, commonStep(gaps))
	if !isProven || f.isReplay || (f.unitGuessed && !followClock(gaps)) {
		return Traffic{}, f.askWhatItHolds(columns, gaps)
	}
	return f.readIntervals(column)
}

// readUnlessSeries reads arrivals, and asks if their sorted times show a series. The first rows of a long one in random
// order do not.
func (f *file) readUnlessSeries() (Traffic, error) {
	traffic, err := f.readArrivals()
	if err != nil || !traffic.Arrivals.Sorted {
		return traffic, err
	}

	times := traffic.Arrivals.Times
	gaps := gapsBetween(times[:min(len(times), headRows)])
	if columns := f.possibleSeries(gaps); len(columns) > 0 {
		return Traffic{}, f.askWhatItHolds(columns, gaps)
	}
	return traffic, nil
}

// possibleSeries returns the columns that may hold the traffic of intervals, the likeliest first. Beside times that
// follow no clock, they must be named so. Attributes of a message count only if there is nothing else.
func (f *file) possibleSeries(gaps []time.Duration) []int {
	if f.aggregateColumn() != noColumn {
		return []int{f.findColumn(locustRate)}
	}

	var rates, counts, others, attributes []int
	for i := range f.width {
		switch name := f.name(i); {
		case i == f.column, i == f.dateColumn, name == splunkSpan, !f.holdsValues(i):
		case periodOf(name) > 0, periodOf(f.unitInCells(i)) > 0:
			rates = append(rates, i)
		case hasKeyword(name, countWords), isCountName(name):
			counts = append(counts, i)
		case i < f.column && isIncreasing(f.head, i): // it numbers the rows
		case !isAttribute(name):
			others = append(others, i)
		case commonStep(gaps) > 0 && f.varies(i) && !hasKeyword(name, []string{"id", "uuid"}):
			attributes = append(attributes, i)
		}
	}

	if !followClock(gaps) {
		return slices.Concat(rates, counts)
	}
	if columns := slices.Concat(rates, counts, others); len(columns) > 0 {
		return columns
	}
	return attributes
}

// provenSeries returns the column that says what it measures. Among several, it must be the only such one, and have a
// name such as msg/s. A sum would be a guess: the others may be the same messages, delivered or acked.
func (f *file) provenSeries(columns []int, step time.Duration) (column int, isProven bool) {
	proven := slices.DeleteFunc(slices.Clone(columns), func(i int) bool {
		_, doubt := f.measureOf(i, step)
		return doubt != nil
	})
	if len(proven) != 1 {
		return noColumn, false
	}
	return proven[0], len(columns) == 1 || plainName.MatchString(f.name(proven[0]))
}

// askWhatItHolds returns the question about columns that may be a series.
func (f *file) askWhatItHolds(columns []int, gaps []time.Duration) error {
	arrivals := stating(f.column, "arrivals")
	if f.isReplay {
		return ask(f.head[0].At(columns[0], ErrCounts), never, arrivals)
	}

	var answers, names []string
	var doubt error
	for _, column := range columns[:min(len(columns), maxOffers)] {
		proven, err := f.measureOf(column, commonStep(gaps))
		measures := []measure{proven}
		if err != nil {
			doubt = err
			measures = likelyMeasures(f.name(column), commonStep(gaps))
		}
		answers = append(answers, f.answersFor(column, measures)...)
		names = append(names, f.describeColumn(column))
	}

	if more := len(columns) - maxOffers; more > 0 {
		names = append(names, fmt.Sprintf("one of %d more", more))
	}
	cause := doubt
	if len(columns) > 1 || doubt == nil {
		cause = fmt.Errorf("does %s have the traffic?", strings.Join(names, " or "))
	}
	if doubt == nil && len(columns) <= maxOffers && followClock(gaps) {
		return ask(cause, ifAllAgree, answers...)
	}
	return ask(cause, never, append(answers, arrivals)...)
}

// answersFor returns a statement for each measure of a column. It states plain times as seconds, so that the list stays short.
func (f *file) answersFor(column int, measures []measure) []string {
	if f.unitGuessed {
		return statingEach(stating(f.column, "time_s"), column, measures)
	}
	return statingEach("", column, measures)
}

func statingEach(prefix string, column int, measures []measure) (answers []string) {
	for _, m := range measures {
		answers = append(answers, prefix+stating(column, m.String()))
	}
	return answers
}

// likelyMeasures returns the choices for a column that does not prove its measure.
func likelyMeasures(name string, step time.Duration) []measure {
	if doubtOnScale(name) != nil {
		period := periodOf(name)
		return []measure{{1, period}, {1e3, period}, {1e6, period}}
	}

	isSameAsAnother := func(m measure) bool {
		return (m.period == 0 && step == time.Second) || (m.period == time.Minute && step == time.Minute)
	}
	return slices.DeleteFunc([]measure{{1, 0}, {1, time.Second}, {1, time.Minute}}, isSameAsAnother)
}

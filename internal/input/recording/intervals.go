package recording

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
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

	measure measure
}

// readIntervals reads a column that is stated or proven to be a series.
func (f *file) readIntervals(column int) (Traffic, error) {
	f.valueColumn = column
	if f.unitGuessed {
		return Traffic{}, f.askForUnit(never, "time_s", "time_ms", "time_min", "time_h")
	}

	if err := f.checkDateOrder(ifFittingAgree); err != nil {
		return Traffic{}, err
	}

	s := intervalsFile{file: f}
	s.timeline = timeline{rowName: "line", seriesName: f.describeColumn(column), timesName: f.describeTimes(), wraps: f.undated, localTimes: f.hasLocalTimes()}
	for _, stage := range []func() error{s.collect, s.parseTimes, s.arrangeOrAsk, s.findMeasure, s.parseValues} {
		if err := stage(); err != nil {
			return Traffic{}, err
		}
	}
	values, err := s.values()
	if err != nil {
		return Traffic{}, err
	}

	return s.trafficOf(values, s.measure, s.timesName+" as "+f.unit.name), nil
}

// arrangeOrAsk offers arrivals if the times are not those of intervals, and only a name has promised that.
func (f *intervalsFile) arrangeOrAsk() error {
	err := f.arrange()
	if err == nil || f.isMeasureStated() || f.stated.timeName != "" {
		return err
	}
	return ask(err, never, stating(f.column, "arrivals"))
}

// findMeasure takes the stated measure, or checks the proven one against the step of the whole file.
func (f *intervalsFile) findMeasure() (doubt error) {
	if f.isMeasureStated() {
		f.measure = f.stated.measure
	} else if f.measure, doubt = f.measureOf(f.valueColumn, f.step); doubt != nil {
		return f.askForMeasure(doubt)
	}
	return nil
}

func (f *intervalsFile) isMeasureStated() bool { return f.stated.valueColumn != noColumn }

func (f *intervalsFile) askForMeasure(doubt error) error {
	return ask(doubt, never, f.answersFor(f.valueColumn, likelyMeasures(f.name(f.valueColumn), f.step))...)
}

// values returns a value for each interval. A grouped count leaves out empty groups, and Kibana marks them.
func (f *intervalsFile) values() ([]float64, error) {
	timeName := f.name(f.column)
	isKibanasCount := periodOf(timeName) > 0 && isCountName(f.name(f.valueColumn))
	known, err := f.knownValues(func(text string) bool {
		return f.stated.gapsAreZero || (isKibanasCount && (text == "-" || text == "(null)"))
	})
	if err != nil {
		return nil, err
	}

	isCount := f.measure.period == 0
	if doubt := f.doubtOnCounts(known); isCount && doubt != nil && !f.isMeasureStated() {
		return nil, f.askForMeasure(doubt)
	}
	isGrouped := isCount && areWhole(known) && isBucketName(timeName)
	values, err := f.evenValues(isGrouped || f.stated.gapsAreZero)
	if err != nil || (isCount && !isGrouped) {
		err = cmp.Or(f.checkStepChange(), err)
	}
	return values, err
}

// doubtOnCounts returns what speaks against a name that promises counts.
func (f *intervalsFile) doubtOnCounts(values []float64) error {
	switch {
	case isCounter(values):
		return fmt.Errorf("%s only grows; is it the total of a counter? then export its rate", f.seriesName)
	case slices.Max(values) <= 1:
		return fmt.Errorf("%s is never above 1; is it an average for each message? then export the sum", f.seriesName)
	case !areWhole(values) && !strings.EqualFold(f.name(f.valueColumn), "count"):
		return fmt.Errorf("%s has fractions; is it an average? then export the sum", f.seriesName)
	default:
		return nil
	}
}

// trafficOf turns values into rates.
func (t *timeline) trafficOf(values []float64, m measure, readingOfTimes string) Traffic {
	period := cmp.Or(m.period, t.step)
	for i := range values {
		values[i] = values[i] * m.scale / period.Seconds()
	}
	unit := "messages"
	if m.scale > 1 {
		unit = fmt.Sprintf("units of %.0f messages", m.scale)
	}
	reading := fmt.Sprintf("%s as %s per %s, and %s", t.seriesName, unit, periodText(period), readingOfTimes)

	intervals := &Intervals{Step: t.step, Rates: values, Reading: reading, Notes: t.notes}
	if !t.wraps {
		intervals.Start = t.samples[0].local.asStart(!t.localTimes)
	}
	return Traffic{Intervals: intervals}
}

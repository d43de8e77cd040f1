package recording

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// Limits of what is filled in, since a plan for more would rest on guesses.
const (
	maxMissingShare = 0.1     // of the intervals
	maxGuessedShare = 1.0 / 3 // of the messages
)

// knownValues returns the values that are not missing, of which there must be two.
func (t *timeline) knownValues() (values []float64, err error) {
	for i := range t.samples {
		if value := t.samples[i].value; !math.IsNaN(value) {
			values = append(values, value)
		}
	}
	switch {
	case len(values) < 2:
		return nil, fmt.Errorf("%s has fewer than two values; export a longer time", t.seriesName)
	case slices.Max(values) == 0:
		return nil, fmt.Errorf("%s has no traffic: all its values are 0; export a time with traffic", t.seriesName)
	default:
		return values, nil
	}
}

// evenValues returns one value for each interval, from the first value to the last. If omitsZeros is
// true, an interval without a row is 0. Any other missing value is unknown, so it gets the higher of the
// values around it. There must be known values.
func (t *timeline) evenValues(omitsZeros bool) ([]float64, error) {
	hasValue := func(s sample) bool { return !math.IsNaN(s.value) }
	rows := t.samples[slices.IndexFunc(t.samples, hasValue):]
	for !hasValue(rows[len(rows)-1]) {
		rows = rows[:len(rows)-1]
	}
	values := []float64{rows[0].value}
	for i := 1; i < len(rows); i++ {
		steps, _ := stepsIn(rows[i].at-rows[i-1].at, t.step)
		if len(values)+steps > MaxIntervals {
			return nil, t.errorAt(&rows[i], "up to this time, %w", errManyIntervals)
		}
		omitted := math.NaN()
		if omitsZeros {
			omitted = 0
		}
		for range steps - 1 {
			values = append(values, omitted)
		}
		values = append(values, rows[i].value)
	}
	if omitsZeros && len(values) > len(rows) {
		t.notes = append(t.notes, fmt.Sprintf("it has no row for %d of %d intervals, which are read as 0, since a grouped count leaves out empty groups", len(values)-len(rows), len(values)))
	}
	return values, t.fillGaps(values, rows)
}

// fillGaps replaces each NaN among the values of rows. The first and the last value are known.
func (t *timeline) fillGaps(values []float64, rows []sample) error {
	var missing, longest, afterLongest, lastKnown int
	var measured, guessed float64
	for i, value := range values {
		if math.IsNaN(value) {
			continue
		}
		for gap := lastKnown + 1; gap < i; gap++ {
			values[gap] = max(values[lastKnown], value)
			guessed += values[gap]
			missing++
		}
		if i-lastKnown-1 > longest {
			longest = i - lastKnown - 1
			afterLongest = i
		}
		measured += value
		lastKnown = i
	}
	if missing == 0 {
		return nil
	}
	end := rows[0].at + time.Duration(afterLongest)*t.step - t.step/2
	next := slices.IndexFunc(rows[:len(rows)-1], func(s sample) bool { return s.at >= end })
	if next < 0 {
		next = len(rows) - 1
	}
	gaps := fmt.Sprintf("it has no value for %d of %d intervals (the longest gap is %s, next to %s)",
		missing, len(values), stepText(time.Duration(longest)*t.step), t.place(&rows[next]))
	advice := "export a time without gaps, or write 0 where there was no traffic" + t.inTable(`; for a count that leaves out rows of 0, name the time column "bucket"`)
	switch {
	case float64(missing) > maxMissingShare*float64(len(values)):
		return fmt.Errorf("%s; %s", gaps, advice)
	case guessed > maxGuessedShare*(measured+guessed):
		return fmt.Errorf("%s, which could hold %.0f %% of the messages; %s", gaps, 100*guessed/(measured+guessed), advice)
	}
	t.notes = append(t.notes, gaps+", so each gap gets the higher of the values around it")
	return nil
}

// checkStepChange refuses a series that goes on in a longer step, as monitoring keeps older data. Its
// counts would be read for the wrong period, and its rows taken for gaps.
func (t *timeline) checkStepChange() error {
	const minRepeats = 10 // gaps of one length that follow each other by chance are fewer
	repeats := 0
	previous := 0
	for i := 1; i < len(t.samples); i++ {
		steps, _ := stepsIn(t.samples[i].at-t.samples[i-1].at, t.step)
		if steps != previous {
			repeats = 0
		}
		previous = steps
		repeats++
		if steps > 1 && repeats == minRepeats {
			return t.errorAt(&t.samples[i-minRepeats], "the step is %s from here, and %s elsewhere; export one step for the whole time", stepText(time.Duration(steps)*t.step), stepText(t.step))
		}
	}
	return nil
}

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

// knownValues returns the values that are not missing, of which there must be two. A missing one whose cell isZero
// becomes 0, and the samples without one at either end are removed.
func (t *timeline) knownValues(isZero func(text string) bool) (values []float64, err error) {
	zeros := 0
	for i := range t.samples {
		s := &t.samples[i]
		if !s.hasValue() && isZero(s.valueText) {
			s.value = 0
			zeros++
		}
		if s.hasValue() {
			values = append(values, s.value)
		}
	}
	switch {
	case len(values) < 2:
		return nil, fmt.Errorf("%s has fewer than two values; export a longer time", t.seriesName)
	case slices.Max(values) == 0:
		return nil, fmt.Errorf("%s has no traffic: all its values are 0; export a time with traffic", t.seriesName)
	}

	rows := len(t.samples)
	t.samples = t.samples[slices.IndexFunc(t.samples, sample.hasValue):]
	for !t.samples[len(t.samples)-1].hasValue() {
		t.samples = t.samples[:len(t.samples)-1]
	}
	t.noteCount("rows without a value that are read as 0", zeros)
	t.noteCount("rows without a value that are left out at its ends", rows-len(t.samples))
	return values, nil
}

func (s sample) hasValue() bool { return !math.IsNaN(s.value) }

func (t *timeline) noteCount(what string, count int) {
	if count > 0 {
		t.notes = append(t.notes, fmt.Sprintf("%s: %d", what, count))
	}
}

// evenValues returns one value for each interval. If omitsZeros is true, an interval without a row is 0. Any other missing
// value is unknown. The first and the last sample have a value.
func (t *timeline) evenValues(omitsZeros bool) ([]float64, error) {
	omitted := math.NaN()
	if omitsZeros {
		omitted = 0
	}

	values := []float64{t.samples[0].value}
	for i := 1; i < len(t.samples); i++ {
		s := &t.samples[i]
		steps, _ := stepsIn(s.at-t.samples[i-1].at, t.step)
		if len(values)+steps > MaxIntervals {
			return nil, t.errorAt(s, "up to this time, %w", errManyIntervals)
		}
		for range steps - 1 {
			values = append(values, omitted)
		}
		values = append(values, s.value)
	}
	if omitsZeros {
		t.noteCount("intervals without a row that are read as 0", len(values)-len(t.samples))
	}
	return values, t.fillGaps(values)
}

// fillGaps replaces each NaN by the higher of the values around it.
func (t *timeline) fillGaps(values []float64) error {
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

	end := sample{at: t.samples[0].at + time.Duration(afterLongest)*t.step - t.step/2}
	next, _ := slices.BinarySearchFunc(t.samples[:len(t.samples)-1], end, compareTimes)
	gaps := fmt.Sprintf("it has no value for %d of %d intervals (the longest gap is %s, next to %s)",
		missing, len(values), stepText(time.Duration(longest)*t.step), t.place(&t.samples[next]))
	if share := guessed / (measured + guessed); share > maxGuessedShare || float64(missing) > maxMissingShare*float64(len(values)) {
		doubt := fmt.Errorf("%s, which could hold %.0f %% of the messages; was there no traffic then? if there was, export a time without gaps", gaps, 100*share)
		return ask(doubt, never, ":gaps=0")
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

package recording

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"
)

// maxMissingShare limits the intervals that are filled in, since a plan for more would rest on guesses.
const maxMissingShare = 0.1

// findStep finds the length of an interval.
func (f *intervalsFile) findStep() error {
	times := make([]time.Duration, len(f.samples))
	for i := range f.samples {
		times[i] = f.samples[i].at
	}
	slices.Sort(times)
	for i := range len(times) - 1 {
		times[i] = times[i+1] - times[i]
	}
	switch f.step = commonStep(times[:len(times)-1]); {
	case f.step == 0:
		return fmt.Errorf("%s appears to hold a rate or count, which needs two or more times that are at least 1 s apart; %s", f.describeColumn(f.valueColumn), adviceOnArrivals)
	case f.step >= day:
		return errors.New("intervals of a day or more hide the peaks; export minutes or hours")
	default:
		return nil
	}
}

const adviceOnArrivals = "if each row is one message, remove that column"

// sortByTime puts the oldest sample first. Any order is accepted, since a missing or repeated interval
// is noticed afterwards.
func (f *intervalsFile) sortByTime() error {
	back := 0
	for i := 1; i < len(f.samples); i++ {
		if f.samples[i].at < f.samples[i-1].at {
			back++
		}
	}
	if 2*back >= len(f.samples) {
		slices.Reverse(f.samples)
		back = len(f.samples) - 1 - back
	}
	if f.hasLocalTimes() && back <= 1 {
		f.undoClockChange()
	}
	slices.SortStableFunc(f.samples, func(a, b sample) int { return cmp.Compare(a.at, b.at) })
	for i := 1; i < len(f.samples); i++ {
		if err := f.checkGap(&f.samples[i-1], &f.samples[i]); err != nil {
			return err
		}
	}
	return nil
}

// hasLocalTimes reports whether the times are dates without a zone.
func (f *intervalsFile) hasLocalTimes() bool {
	return f.clock.serial || f.clock.dates && !f.clock.zoned && !f.clock.undated
}

// undoClockChange closes the hour that local times skip when daylight saving time begins, and opens
// the one that they repeat when it ends.
func (f *intervalsFile) undoClockChange() {
	for i := 1; i < len(f.samples); i++ {
		jump := (f.samples[i].at - f.samples[i-1].at - f.step).Round(f.step / 5)
		if jump.Abs() != time.Hour || !mayChangeClocks(f.samples[i].local) {
			continue
		}
		f.notes = append(f.notes, fmt.Sprintf("the jump of an hour at line %d is read as a change of daylight saving time", f.samples[i].line))
		for later := i; later < len(f.samples); later++ {
			f.samples[later].at -= jump
		}
		return
	}
}

// checkGap requires a whole number of intervals from one sample to the next.
func (f *intervalsFile) checkGap(earlier, later *sample) error {
	gap := later.at - earlier.at
	steps, even := stepsIn(gap, f.step)
	switch {
	case gap == 0 && f.hasLocalTimes() && mayChangeClocks(later.local) && later.at != f.samples[0].at:
		return later.errorf("has the same time as line %d; %s", earlier.line, adviceOnClockChange)
	case gap == 0:
		return later.errorf("has the same time as line %d; keep one row for each interval, and of several series only one or their sum", earlier.line)
	case !even || steps == 0:
		return later.errorf("is %v after line %d, although %s appears to hold a rate or count for each %s; export even intervals, or, %s",
			gap, earlier.line, f.describeColumn(f.valueColumn), stepText(f.step), adviceOnArrivals)
	default:
		return nil
	}
}

// evenValues returns one value for each interval, from the first value to the last. A missing one is
// unknown, not 0, so it gets the higher of the values around it.
func (f *intervalsFile) evenValues(maxIntervals int) ([]float64, error) {
	known := slices.DeleteFunc(f.samples, func(s sample) bool { return math.IsNaN(s.value) })
	if len(known) < 2 {
		return nil, fmt.Errorf("%s has fewer than two values", f.describeColumn(f.valueColumn))
	}
	values := []float64{known[0].value}
	longestGap := 0
	var afterLongestGap *sample
	for i := 1; i < len(known); i++ {
		steps, _ := stepsIn(known[i].at-known[i-1].at, f.step)
		if len(values)+steps > maxIntervals {
			return nil, known[i].errorf("up to this time, %w", errManyIntervals(maxIntervals))
		}
		if steps-1 > longestGap {
			longestGap = steps - 1
			afterLongestGap = &known[i]
		}
		for range steps - 1 {
			values = append(values, max(known[i-1].value, known[i].value))
		}
		values = append(values, known[i].value)
	}
	missing := len(values) - len(known)
	if missing == 0 {
		return values, nil
	}
	gaps := fmt.Sprintf("no value for %d of %d intervals (the longest gap is %s, next to line %d)", missing, len(values), stepText(time.Duration(longestGap)*f.step), afterLongestGap.line)
	if float64(missing) > maxMissingShare*float64(len(values)) {
		return nil, fmt.Errorf("it has %s; write 0 where there was no traffic, or export a time without gaps", gaps)
	}
	f.notes = append(f.notes, "it has "+gaps+", so each gap gets the higher of the values around it")
	return values, nil
}

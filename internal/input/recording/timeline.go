package recording

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"spillway/internal/input/textfile"
)

// sample is one row of a series.
type sample struct {
	line      int // or the number of a point in JSON
	timeText  string
	valueText string
	local     instant       // the time as written
	at        time.Duration // from the first row
	value     float64       // NaN if it is missing
}

// timeline puts the samples of a series in order, whatever the format of their file.
type timeline struct {
	samples    []sample
	rowName    string // what sample.line counts: "line" or "point"
	seriesName string // such as: column 2, "count"
	timesName  string // such as: column 1, "time"
	wraps      bool   // the times start again at midnight
	localTimes bool   // the times are dates without a zone
	step       time.Duration
	notes      []string
}

const (
	noteOnSorting = "its rows are not oldest first, so they were sorted by time"
	// maxClockChanges is the most ends of daylight saving time within MaxSpan.
	maxClockChanges = 2
)

// place says where a sample is in its file.
func (t *timeline) place(s *sample) string { return fmt.Sprintf("%s %d", t.rowName, s.line) }

// errorAt returns an error about the time of a sample.
func (t *timeline) errorAt(s *sample, format string, args ...any) error {
	return t.errorIn(s, t.timesName, fmt.Errorf(format, args...))
}

// errorIn returns an error about a sample, which names the column if it is in a table.
func (t *timeline) errorIn(s *sample, column string, err error) error {
	if t.rowName == jsonRowName {
		return fmt.Errorf("%s: %w", t.place(s), err)
	}
	return &textfile.PositionError{Line: s.line, Cell: column, Err: err}
}

// arrange finds the step, and sorts the samples. It checks the span first, since one wrong date would
// otherwise be reported as a gap or an uneven step.
func (t *timeline) arrange() error {
	for _, stage := range []func() error{t.checkSpan, t.findStep, t.sortByTime} {
		if err := stage(); err != nil {
			return err
		}
	}
	return nil
}

func compareTimes(a, b sample) int { return cmp.Compare(a.at, b.at) }

func (t *timeline) checkSpan() error {
	first := slices.MinFunc(t.samples, compareTimes)
	last := slices.MaxFunc(t.samples, compareTimes)
	if last.at-first.at <= MaxSpan {
		return nil
	}
	return t.errorAt(&last, "%w, from %q in %s to %q; correct a wrong date, or export a year or less", errLongTraffic, first.timeText, t.place(&first), last.timeText)
}

// findStep finds the length of an interval.
func (t *timeline) findStep() error {
	times := make([]time.Duration, len(t.samples))
	for i := range t.samples {
		times[i] = t.samples[i].at
	}
	slices.Sort(times)
	gaps := gapsBetween(times)
	switch t.step = commonStep(gaps); {
	case t.step == 0 || slices.Max(gaps) < t.step-t.step/10:
		return fmt.Errorf("%s appears to hold a rate or count, which needs two or more times that are at least 1 s apart", t.seriesName)
	case t.step >= day:
		return t.errorAt(&t.samples[0], "intervals of a day or more hide the peaks; export minutes or hours")
	default:
		return nil
	}
}

// sortByTime puts the oldest sample first. Any order is accepted, since a missing or repeated interval
// is noticed afterwards.
func (t *timeline) sortByTime() error {
	back := 0
	for i := 1; i < len(t.samples); i++ {
		if t.samples[i].at < t.samples[i-1].at {
			back++
		}
	}
	isNewestFirst := 2*back >= len(t.samples)
	if isNewestFirst {
		slices.Reverse(t.samples)
		back = len(t.samples) - 1 - back
	}

	isShuffled := back > maxClockChanges // so only a skipped hour can be undone
	if isShuffled {
		slices.SortStableFunc(t.samples, compareTimes)
		if last := &t.samples[len(t.samples)-1]; t.wraps && last.at-t.samples[0].at >= day {
			return t.errorAt(last, "times of day that are out of order do not tell their day; sort the rows, or add a column with dates")
		}
	}
	if t.localTimes {
		t.undoClockChanges()
	}
	if isNewestFirst || isShuffled || !slices.IsSortedFunc(t.samples, compareTimes) {
		t.notes = append(t.notes, noteOnSorting)
		slices.SortStableFunc(t.samples, compareTimes)
	}

	for i := 1; i < len(t.samples); i++ {
		if err := t.checkGap(&t.samples[i-1], &t.samples[i]); err != nil {
			return err
		}
	}
	return nil
}

// undoClockChanges closes the hour that local times skip when daylight saving time begins, and opens
// the one that they repeat when it ends. The two alternate, so a second skipped hour stays a gap.
func (t *timeline) undoClockChanges() {
	var shift, lastJump time.Duration
	for i := 1; i < len(t.samples); i++ {
		s := &t.samples[i]
		s.at -= shift
		jump := t.jumpOfAnHour(s.at - t.samples[i-1].at)
		if jump == 0 || jump == lastJump || !mayChangeClocks(s.local, t.step) {
			continue
		}
		t.notes = append(t.notes, fmt.Sprintf("the jump of an hour at %s is read as a change of daylight saving time", t.place(s)))
		s.at -= jump
		shift += jump
		lastJump = jump
	}
}

// jumpOfAnHour returns the hour by which a gap is longer than a step, negative if it is shorter; or else 0.
func (t *timeline) jumpOfAnHour(gap time.Duration) time.Duration {
	jump := (gap - t.step).Round(time.Hour)
	if jump.Abs() != time.Hour || (gap-t.step-jump).Abs() > min(t.step, time.Hour)/10 {
		return 0
	}
	return jump
}

// checkGap requires a whole number of intervals from one sample to the next.
func (t *timeline) checkGap(earlier, later *sample) error {
	gap := later.at - earlier.at
	steps, even := stepsIn(gap, t.step)
	switch {
	case even && steps > 0:
		return nil
	case gap == 0 && t.localTimes && mayChangeClocks(later.local, 0) && later.at != t.samples[0].at:
		return t.errorAt(later, "has the same time as %s; %s", t.place(earlier), adviceOnClockChange)
	case gap == 0:
		return t.errorAt(later, "has the same time as %s; keep one row for each interval, and of several series only one or their sum", t.place(earlier))
	case t.step > time.Hour && t.jumpOfAnHour(gap) != 0:
		return t.errorAt(later, "is %v after %s, but the step is %s; if daylight saving time began or ended here, export intervals of 1 h or less", gap, t.place(earlier), stepText(t.step))
	default:
		return t.errorAt(later, "is %v after %s, although %s appears to hold a rate or count for each %s; export even intervals",
			gap, t.place(earlier), t.seriesName, stepText(t.step))
	}
}

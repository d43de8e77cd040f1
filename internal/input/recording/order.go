package recording

import (
	"fmt"
	"slices"
	"time"

	"spillway/internal/input/textfile"
)

// manyArrivals is the count at which room for the limit is reserved. Growing further in steps would
// leave several times as much garbage.
const manyArrivals = 1_000_000

// sequence collects arrivals in the order of their rows, and sorts them.
type sequence struct {
	times                   []time.Duration // distances from first, which may be negative
	first, previous         instant         // of the first row, and of the latest
	oldest, newest          instant
	stepsForward, stepsBack int // rows that are later, and earlier, than the row above

	// The errors for the first step in each direction that may be the end of daylight saving time.
	changeForward, changeBack error
}

// stepTo returns the time from the latest row to the next; 0 for the first row.
func (s *sequence) stepTo(at instant) time.Duration {
	if len(s.times) == 0 {
		return 0
	}
	return at.since(s.previous)
}

// spanWith returns the distance from a time to the farthest of the others.
func (s *sequence) spanWith(at instant) time.Duration {
	if len(s.times) == 0 {
		return 0
	}
	return max(at.since(s.oldest), s.newest.since(at))
}

func (s *sequence) add(at instant, maxTimes int) {
	switch step := s.stepTo(at); {
	case len(s.times) == 0:
		s.first = at
		s.oldest = at
		s.newest = at
	case step > 0:
		s.stepsForward++
	case step < 0:
		s.stepsBack++
	}
	if at.since(s.oldest) < 0 {
		s.oldest = at
	}
	if at.since(s.newest) > 0 {
		s.newest = at
	}

	if len(s.times) == manyArrivals {
		s.times = slices.Grow(s.times, maxTimes-manyArrivals)
	}
	s.times = append(s.times, at.since(s.first))
	s.previous = at
}

// sorted sorts the times in place, as offsets from the oldest, and counts the distinct ones.
func (s *sequence) sorted() (times []time.Duration, moments int) {
	if cap(s.times) > 2*len(s.times) {
		s.times = slices.Clone(s.times)
	}
	slices.Sort(s.times)

	oldest := s.times[0]
	for i := range s.times {
		s.times[i] -= oldest
		if i == 0 || s.times[i] != s.times[i-1] {
			moments++
		}
	}
	return s.times, moments
}

// surelyHasTimes reports whether the time column is one beyond doubt. In any other, disorder suggests
// durations, gaps or hours, and sorting would hide that.
func (l *layout) surelyHasTimes() bool {
	hasDates := slices.ContainsFunc(l.parts, timePart.hasDate)
	return l.stated.timeName != "" || l.hasAbsoluteTimes() || (isArrivalName(l.name(l.column)) && !hasDates)
}

const adviceOnClockChange = "if daylight saving time ended here, export the times in UTC or with their zone"

// mayChangeClocks reports whether a local time is in the first hours of a Sunday in spring or autumn,
// when Europe, North America, Australia and New Zealand begin and end daylight saving time, or at most
// a step later.
func mayChangeClocks(at instant, step time.Duration) bool {
	const night = 5 * time.Hour
	local := time.Unix(at.seconds, 0).UTC()
	sinceSunday := time.Duration(local.Weekday())*day + local.Sub(local.Truncate(day))
	months := []time.Month{time.March, time.April, time.September, time.October, time.November}
	return sinceSunday < night+step && slices.Contains(months, local.Month())
}

// watchClockChange remembers a step that may be the repeated hour of local times.
func (f *arrivalsFile) watchClockChange(row *textfile.Row, text string, at instant, step time.Duration) {
	isMostOfAnHour := step.Abs() > time.Hour/2 && step.Abs() <= time.Hour+time.Minute
	if !isMostOfAnHour || !f.hasLocalTimes() || !mayChangeClocks(at, 0) {
		return
	}

	change := &f.changeForward
	if step < 0 {
		change = &f.changeBack
	}
	if *change == nil {
		*change = row.At(f.column, fmt.Errorf("%w: %q; %s; if not, sort the rows", ErrOrder, text, adviceOnClockChange))
	}
}

// checkClockChange refuses such a step against the order of the rows, or in rows without an order.
// Sorting would merge the two hours, and double their rate.
func (s *sequence) checkClockChange() error {
	mayAscend := s.stepsBack <= max(1, 2*s.stepsForward)
	mayDescend := s.stepsBack > 1 && s.stepsForward <= 2*s.stepsBack
	switch {
	case mayAscend && s.changeBack != nil:
		return s.changeBack
	case mayDescend:
		return s.changeForward
	default:
		return nil
	}
}

// checkDays asks about a file in which all rows of a day have one time: it has lost the times of day,
// so each day would arrive as one burst.
func (f *file) checkDays(a *Arrivals) error {
	const shortestDay = day - time.Hour
	if f.stated.arrivals {
		return nil
	}
	if a.Guessed && a.Whole && hasKeyword(f.name(f.column), []string{"date"}) {
		doubt := fmt.Errorf("is %.40q a day? write the dates as 2026-03-01 if it is", f.firstTime())
		return ask(f.head[0].At(f.column, doubt), never, stating(f.column, "time_s"))
	}

	for i := 1; i < len(a.Times); i++ {
		if gap := a.Times[i] - a.Times[i-1]; gap > 0 && gap < shortestDay {
			return nil
		}
	}

	sharesTimes := len(a.Times) > a.Moments && (a.Moments > 1 || isDay(f.firstTime()))
	if !f.hasAbsoluteTimes() || (!sharesTimes && !f.hasDays) {
		return nil
	}
	doubt := fmt.Errorf(`all rows of a day have one time, such as %.40q; do they arrive at once? if not, add a column "time" with cells such as 14:05:30`, cell(f.head[0].Cells, f.column))
	return ask(f.head[0].At(f.column, doubt), never, stating(f.column, "arrivals"))
}

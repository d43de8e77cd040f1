package recording

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"spillway/internal/input/textfile"
)

const day = 24 * time.Hour

// clock reads the times of intervals. Beyond the notations of arrivals, these may be times of day,
// numbers in a column named like "hour", or a spreadsheet's serial dates.
type clock struct {
	notation

	scale   time.Duration // what the number 1 stands for; 0 if the notation reads the times
	serial  bool          // the numbers are serial dates
	undated bool          // as in layout
}

// clockOf returns the clock for the first rows of a file.
func (l *layout) clockOf(data []textfile.Row) clock {
	c := clock{notation: l.notation, undated: l.undated}
	switch {
	case !l.unitGuessed:
	case l.hasSerialDates(data):
		c.scale = day
		c.serial = true
	default:
		c.scale = namedInterval(l.name(l.column))
	}
	return c
}

// hasSerialDates reports whether the first times are numbers that a spreadsheet shows as dates from
// 2000 to 2099: days since 30 December 1899, with the time of day as the fraction.
func (l *layout) hasSerialDates(data []textfile.Row) bool {
	const year2000, year2100 = 36526, 73051
	fractions := false
	for _, row := range data {
		at, err := l.parseInstant(cell(row.Cells, l.column))
		if err == nil && (at.seconds < year2000 || at.seconds >= year2100) {
			return false
		}
		fractions = fractions || at.nanos != 0
	}
	return fractions
}

// parse parses the result of timeText.
func (c *clock) parse(text string) (instant, error) {
	const serialOf1970 = 25569
	at, err := c.parseInstant(text)
	if err != nil || c.scale == 0 {
		return at, err
	}
	number := float64(at.seconds) + time.Duration(at.nanos).Seconds()
	if c.serial {
		number -= serialOf1970
	}
	seconds := math.Round(number * c.scale.Seconds())
	if seconds >= math.MaxInt64/float64(time.Second) {
		return at, fmt.Errorf("%w: %.40q", ErrTimeRange, text)
	}
	return instant{seconds: int64(seconds)}, nil
}

// between returns the time from one row to the next.
func (c *clock) between(earlier, later instant) time.Duration {
	gap := later.since(earlier)
	if c.undated || (c.scale == time.Hour && gap.Abs() == day-time.Hour) {
		return gap - gap.Round(day)
	}
	return gap
}

// hasLocalTimes reports whether the times are dates without a zone.
func (c *clock) hasLocalTimes() bool {
	isLocal := c.dates && !c.zoned && !c.undated
	return c.serial || isLocal
}

// describe names the notation for the user.
func (c *clock) describe() string {
	switch {
	case c.serial:
		return "serial dates"
	case c.undated:
		return "times of day"
	case c.scale > 0:
		return "units of " + stepText(c.scale)
	default:
		return c.unit.name
	}
}

// gaps returns the time from each row to the next, among those with a valid time.
func (l *layout) gaps(data []textfile.Row) (gaps []time.Duration) {
	if len(data) == 0 {
		return nil
	}
	c := l.clockOf(data)
	var times []instant
	for _, row := range data {
		text, _ := l.timeText(row.Cells) // empty, and so invalid, on an error
		if at, err := c.parse(text); err == nil {
			times = append(times, at)
		}
	}
	for i := 1; i < len(times); i++ {
		gaps = append(gaps, c.between(times[i-1], times[i]))
	}
	return gaps
}

// unshuffled returns the gaps between the sorted times, if rows often step in both directions. Series that
// follow each other seldom do, and keep the gaps that show their step.
func unshuffled(gaps []time.Duration) []time.Duration {
	times := []time.Duration{0}
	turns := 0
	for i, gap := range gaps {
		times = append(times, max(-maxDistance, min(times[i]+gap, maxDistance)))
		if i > 0 && (gap < 0) != (gaps[i-1] < 0) {
			turns++
		}
	}
	if 5*turns <= len(gaps) {
		return gaps
	}
	slices.Sort(times)
	return gapsBetween(times)
}

func gapsBetween(times []time.Duration) []time.Duration {
	gaps := make([]time.Duration, len(times)-1)
	for i := range gaps {
		gaps[i] = times[i+1] - times[i]
	}
	return gaps
}

// stepText formats whole seconds in the largest unit that divides them, such as "5 min".
func stepText(step time.Duration) string {
	switch {
	case step%time.Hour == 0:
		return strconv.Itoa(int(step/time.Hour)) + " h"
	case step%time.Minute == 0:
		return strconv.Itoa(int(step/time.Minute)) + " min"
	default:
		return strconv.Itoa(int(step/time.Second)) + " s"
	}
}

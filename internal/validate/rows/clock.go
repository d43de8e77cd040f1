package rows

import (
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"
)

// This file compares timestamps, which differ between any two runs.

var timePattern = regexp.MustCompile(`\d{4}-\d\d-\d\d(?:[ T]\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d(?::?\d\d)?)?)?`)

// parseTime returns the seconds since 1970 of a match of timePattern. A time without a zone counts as UTC:
// the error is the same in every run.
func parseTime(text string) (seconds float64, ok bool) {
	text = strings.Replace(text, "T", " ", 1)
	for _, clock := range [...]string{" 15:04:05", " 15:04", ""} {
		for _, zone := range [...]string{"Z07", "", "Z07:00", "Z0700"} {
			if t, err := time.Parse(time.DateOnly+clock+zone, text); err == nil {
				return unixSeconds(t), true
			}
		}
	}
	return 0, false
}

func unixSeconds(t time.Time) float64 { return float64(t.Unix()) + float64(t.Nanosecond())/1e9 }

// clockSlack is added to the lengths of two runs, for a service whose clock differs from ours or is rounded.
const clockSlack = 5 * time.Second

// timeTolerance returns how far two times may be apart, after each is counted from the middle of its run.
func timeTolerance(a, b *Run) time.Duration {
	return (a.End.Sub(a.Start)+b.End.Sub(b.Start))/2 + clockSlack
}

// sinceMiddle returns the seconds from the middle of the run to a time.
func (r *Run) sinceMiddle(seconds float64) float64 {
	return seconds - (unixSeconds(r.Start)+unixSeconds(r.End))/2
}

const (
	minute      = 60          // seconds
	quarterHour = 15 * minute // every time zone begins its hours at a multiple of this
)

// isPeriodStart reports whether a time is the start of the minute, hour or day in which the run took place.
func (r *Run) isPeriodStart(seconds float64) bool {
	for _, length := range [...]float64{minute, 5 * minute, 10 * minute, quarterHour, 60 * minute, 24 * 60 * minute} {
		if math.Mod(seconds, length) == 0 && seconds <= unixSeconds(r.End) && seconds+length > unixSeconds(r.Start) {
			return true
		}
	}
	return false
}

// epochScale returns the units per second if a field holds Unix times, such as 1000 for
// milliseconds. It returns 0 for any other field.
func (t *table) epochScale(f *field) float64 {
	const decade = 10 * 365 * 24 * 60 * minute
	now := unixSeconds(t.want.run.Start)
	for _, scale := range [...]float64{1, 1e3, 1e6, 1e9} {
		if f.allAtoms(func(a atom) bool { return a.isNumber && math.Abs(a.number/scale-now) < decade }) {
			return scale
		}
	}
	return 0
}

// crossesTimePeriod reports whether the start of a new minute, hour or day may explain a difference in the
// table. A service that counts by the hour then has other rows, whatever the format of its hours.
func (t *table) crossesTimePeriod() bool {
	a := t.got.run
	b := t.want.run
	start := min(unixSeconds(a.Start), unixSeconds(b.Start))
	end := max(unixSeconds(a.End), unixSeconds(b.End))
	crosses := func(length float64) bool { return math.Floor(start/length) != math.Floor(end/length) }
	return slices.ContainsFunc(t.fields, func(f *field) bool {
		got, want := f.distinctTexts()
		switch {
		case len(got) == 0 || maps.Equal(got, want):
			return false
		case f.part == content: // a key with one value in the reference run may be a period in an unknown format
			return len(want) == 1 && t.schema.isKey(f.column) && crosses(minute)
		case f.part != times:
			return false
		case f.allAtoms(func(a atom) bool { return t.got.run.isPeriodStart(a.number) || t.want.run.isPeriodStart(a.number) }):
			return len(got) > 1 || len(want) > 1 // one of the runs has written two periods
		case f.allAtoms(func(a atom) bool { return math.Mod(a.number, quarterHour) == 0 }):
			return crosses(quarterHour) // the times may be whole hours in some time zone
		default:
			return len(want) == 1 && len(got) > 1 && t.schema.isKey(f.column)
		}
	})
}

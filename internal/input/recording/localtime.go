package recording

import (
	"regexp"
	"slices"
	"strconv"
	"time"
)

// Advice on times that depend on the country.
const (
	adviceOnDateOrder   = "cannot tell the day from the month, so write the dates as 2026-03-01"
	adviceOnClockChange = "if daylight saving time ended here, export the times in UTC or with their zone"
)

// dateOrder says how to read a date that ends with its year, such as 01/02/2026.
type dateOrder int

const (
	unknownOrder dateOrder = iota // read like monthFirst, until the whole file has decided
	monthFirst
	dayFirst
)

var (
	localDate = regexp.MustCompile(`^(\d\d?)([/.-])(\d\d?)[/.-]\d\d(\d\d)?,?\pZ+\d\d?:\d\d`)
	timeOfDay = regexp.MustCompile(`^\d\d?:\d\d(:\d\d([.,]\d+)?)?(\pZ?[AaPp]\.?[Mm]\.?|Z|[+-]\d\d(:?\d\d)?)?$`)
	dateAlone = regexp.MustCompile(`^(\d{4}[/.-]\d\d?[/.-]\d\d?|\d\d?[/.-]\d\d?[/.-]\d\d(\d\d)?|\d\d?[ -]\pL{3,9}[ -]\d\d(\d\d)?|\pL{3,9} \d\d?,? \d{4})$`)
)

// isLocalDate reports whether text is a date that ends with its year, and a time of day.
func isLocalDate(text string) bool { return localDate.MatchString(text) }

func isTimeOfDay(text string) bool { return timeOfDay.MatchString(text) }

// dateOrderOf returns the order that the first telling date shows. Dates with points begin with the
// day.
func dateOrderOf(texts []string) dateOrder {
	const months = 12
	for _, text := range texts {
		parts := localDate.FindStringSubmatch(text)
		if parts == nil {
			continue
		}
		first, _ := strconv.Atoi(parts[1]) // cannot fail: one or two digits
		second, _ := strconv.Atoi(parts[3])
		switch {
		case parts[2] == "." || first > months:
			return dayFirst
		case second > months:
			return monthFirst
		}
	}
	return unknownOrder
}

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

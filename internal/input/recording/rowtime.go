package recording

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// noColumn stands for a column that a file does not have.
const noColumn = -1

// arbitraryDay completes the times of day of a file without dates.
const arbitraryDay = "2000-01-01"

var (
	// dayAndClock splits a date before its time of day.
	dayAndClock = regexp.MustCompile(`^(.*?),?(?:\pZ+@)?[\pZT]+(\d\d?:\d\d.*)$`)
	// midnight matches the time that databases and spreadsheets append to a date.
	midnight = regexp.MustCompile(`^(0?0:00(:00([.,]0+)?)?|12:00(:00)?\pZ?(?i:a\.?m\.?))( ?(Z|UTC|[+-]\d\d(:?\d\d)?))?$`)
	// dayZero matches the date that they put before a time of day: the start of their calendar.
	dayZero = regexp.MustCompile(`^((1899|1900|1970)[/.-]\d\d?[/.-]\d\d?|\d\d?[/.-]\d\d?[/.-](1899|1900|1970))[ T]`)
)

// timeText returns the time of a row as one text, for arrivals and intervals alike.
func (l *layout) timeText(cells []string) string {
	text := cell(cells, l.column)
	if l.stated.localZone {
		text = withoutZoneName(text)
	}

	switch {
	case l.dateColumn != noColumn:
		date, _ := splitDate(cell(cells, l.dateColumn))
		if _, clock := splitDate(text); clock != "" {
			text = clock
		}
		return date + " " + text
	case l.undated && isTimeOfDay(text):
		return arbitraryDay + " " + text
	case l.hasDays && dateAlone.MatchString(text):
		return text + " 00:00"
	default:
		return text
	}
}

// splitDate returns the day of a date, and its time of day, if it has one.
func splitDate(text string) (date, clock string) {
	if strings.Contains(text, ":") && strings.ContainsAny(text, "/.- ") {
		if parts := dayAndClock.FindStringSubmatch(text); parts != nil {
			return parts[1], parts[2]
		}
	}
	return text, ""
}

// isDay reports whether a date has no time of day, or that of midnight.
func isDay(text string) bool {
	date, clock := splitDate(text)
	return dateAlone.MatchString(date) && (clock == "" || midnight.MatchString(clock))
}

// describeTimes describes the column or columns of the times for the user.
func (l *layout) describeTimes() string {
	if l.dateColumn == noColumn {
		return l.describeColumn(l.column)
	}
	return l.describeColumn(l.dateColumn) + " with " + l.describeColumn(l.column)
}

// dateOrder says how to read a date that ends with its year, such as 01/02/2026.
type dateOrder int

const (
	unknownOrder dateOrder = iota // read like monthFirst, until both have been tried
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

// checkDateOrder has both orders tried if no date in the first rows tells the day from the month.
func (f *file) checkDateOrder(settling settling) error {
	if f.parser.order != unknownOrder || !f.dates || !isLocalDate(f.firstTime()) {
		return nil
	}
	doubt := fmt.Errorf("%w: %.40q; cannot tell the day from the month", ErrBadTime, f.firstTime())
	return ask(f.head[0].At(f.column, doubt), settling, ":dates=month-first", ":dates=day-first")
}

package recording

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"spillway/internal/input/textfile"
	"spillway/internal/secret"
)

// noColumn stands for a column that a file does not have.
const noColumn = -1

// arbitraryDay completes the times of day of a file without dates.
const arbitraryDay = "2000-01-01"

var (
	// midnight matches the time that databases and spreadsheets append to a date.
	midnight = regexp.MustCompile(`,?[\pZT]+(0?0:00(:00([.,]0+)?)?|12:00(:00)?\pZ?(?i:a\.?m\.?))( ?(Z|UTC|[+-]\d\d(:?\d\d)?))?$`)
	// dayZero matches the date that they put before a time of day: the start of their calendar.
	dayZero = regexp.MustCompile(`^((1899|1900|1970)[/.-]\d\d?[/.-]\d\d?|\d\d?[/.-]\d\d?[/.-](1899|1900|1970))[ T]`)
)

// timeText returns the time of a row as one text, for arrivals and intervals alike.
func (l *layout) timeText(cells []string) (string, error) {
	text := cell(cells, l.column)
	switch {
	case l.dateColumn != noColumn:
		return l.joinDateAndTime(cell(cells, l.dateColumn), text)
	case l.undated && isTimeOfDay(text):
		return arbitraryDay + " " + text, nil
	case l.hasDays && dateAlone.MatchString(text):
		return text + " 00:00", nil
	default:
		return text, nil
	}
}

// joinDateAndTime joins two cells. A date with a time other than midnight must agree with the clock.
func (l *layout) joinDateAndTime(date, clock string) (string, error) {
	if day, isDay := dayOf(date); isDay {
		return day + " " + dayZero.ReplaceAllString(clock, ""), nil
	}
	if offset, known := clockOffset(date, clock); known && offset.Abs() >= time.Minute {
		return "", l.disagreement(clock, l.dateColumn, date)
	}
	return date, nil
}

func (l *layout) disagreement(text string, other int, otherText string) error {
	return fmt.Errorf("two time columns disagree: it has %.40q, but %s has %.40q; remove the wrong column, or keep only the day in one and the time of day in the other",
		text, l.describeColumn(other), otherText)
}

// dayOf returns the date of a cell that has no time of day, or that of midnight.
func dayOf(text string) (day string, isDay bool) {
	if strings.Contains(text, ":") {
		text = midnight.ReplaceAllString(text, "")
	}
	return text, dateAlone.MatchString(text)
}

// clockOffset returns by how much a time of day differs from that of a date, as both are written.
func clockOffset(date, clock string) (offset time.Duration, known bool) {
	ofDate, isDate := parseAlone(date)
	ofClock, isClock := parseAlone(arbitraryDay + " " + dayZero.ReplaceAllString(clock, ""))
	_, zoneOfDate := ofDate.Zone()
	_, zoneOfClock := ofClock.Zone()
	seconds := ofClock.Unix() - ofDate.Unix() + int64(zoneOfClock-zoneOfDate)
	offset = time.Duration(seconds%int64(day/time.Second)) * time.Second
	return offset - offset.Round(day), isDate && isClock
}

// timeColumns lists the columns of a file by the part of a time that they hold.
type timeColumns struct {
	days   []int // dates alone, or at midnight
	stamps []int // dates with other times
	clocks []int // times of day, the likeliest first
}

func (l *layout) classifyTimes(data []textfile.Row) (c timeColumns) {
	isDay := func(text string) bool { _, ok := dayOf(text); return ok }
	isStamp := func(text string) bool { return !isDay(text) && isDate(text) }
	isClock := func(text string) bool { return isTimeOfDay(dayZero.ReplaceAllString(text, "")) }
	for i := range l.width {
		isDuration := isAttribute(l.name(i)) || hasKeyword(l.name(i), []string{"elapsed"})
		switch days, stamps := countCells(data, i, isDay), countCells(data, i, isStamp); {
		case 2*days > len(data) && stamps == 0:
			c.days = append(c.days, i)
		case 2*countCells(data, i, isClock) > len(data) && !isDuration:
			c.clocks = append(c.clocks, i)
		case 2*(days+stamps) > len(data):
			c.stamps = append(c.stamps, i)
		}
	}
	slices.SortStableFunc(c.clocks, func(a, b int) int { return l.timeRank(data, b) - l.timeRank(data, a) })
	return c
}

// pairTimeColumns completes the chosen time column with another, if it holds only a part of the time.
func (l *layout) pairTimeColumns(data []textfile.Row) (err error) {
	c := l.classifyTimes(data)
	first := &data[0]
	l.hasOtherDates = len(c.days)+len(c.stamps) > 0
	hasPart := slices.Contains(c.days, l.column) || slices.Contains(c.clocks, l.column) || isTimeOfDay(cell(first.Cells, l.column))
	switch {
	case slices.Contains(c.stamps, l.column):
		err = l.pairStamps(first, c)
	case hasPart && len(c.clocks) > 0:
		l.column = c.clocks[0]
		err = l.chooseDateColumn(first, c)
	case hasPart:
		l.preferStamps(data, c)
	}

	if slices.Contains(c.stamps, l.dateColumn) && isInOtherZone(cell(first.Cells, l.dateColumn), cell(first.Cells, l.column)) {
		l.column = l.dateColumn
		l.dateColumn = noColumn
	}
	return err
}

// isInOtherZone reports whether a time of day may be the local time of a date with a zone.
func isInOtherZone(date, clock string) bool {
	const zoneStep = 15 * time.Minute
	var parser dateParser
	_, isDate := parser.parse(date)
	offset, _ := clockOffset(date, clock)
	return isDate && parser.zoned() && offset.Round(time.Minute)%zoneStep == 0
}

// pairStamps finds the column that must agree with a column of whole times, since it is named as their
// date or their time of day.
func (l *layout) pairStamps(first *textfile.Row, c timeColumns) error {
	const maxDayOffset = 2 * day // a business day or a zone explains less
	if i := slices.IndexFunc(c.clocks, func(clock int) bool { return l.areNamedAsPair(l.column, clock) }); i >= 0 {
		l.dateColumn = l.column
		l.column = c.clocks[i]
		return nil
	}

	text := cell(first.Cells, l.column)
	stamp, _ := parseAlone(text)
	for _, column := range c.days {
		date, _ := dayOf(cell(first.Cells, column))
		at, known := parseAlone(date + " 00:00")
		areZoned := known && !isLocalDate(date+" 00:00") && !isLocalDate(text)
		isFar := areZoned && at.Sub(stamp).Abs() > maxDayOffset
		if isFar && l.areNamedAsPair(column, l.column) {
			return first.At(l.column, l.disagreement(text, column, date))
		}
	}
	return nil
}

// chooseDateColumn finds the dates for a column of times of day: those named like it, or the only ones.
func (l *layout) chooseDateColumn(first *textfile.Row, c timeColumns) error {
	dates := slices.Concat(c.days, c.stamps)
	named := slices.IndexFunc(dates, func(i int) bool { return l.areNamedAsPair(i, l.column) })
	plain := slices.IndexFunc(dates, func(i int) bool { return strings.EqualFold(l.name(i), "date") })
	switch {
	case named >= 0:
		l.dateColumn = dates[named]
	case plain >= 0:
		l.dateColumn = dates[plain]
	case len(c.days) > 1 && cell(first.Cells, dates[0]) != cell(first.Cells, dates[1]):
		return first.At(l.column, fmt.Errorf(`is its date in %s or in %s? name the right one "date"`, l.describeColumn(dates[0]), l.describeColumn(dates[1])))
	case len(dates) > 0:
		l.dateColumn = dates[0]
	}
	return nil
}

// preferStamps replaces a column of days or durations by one that has the times of the same rows.
func (l *layout) preferStamps(data []textfile.Row, c timeColumns) {
	for _, column := range c.stamps {
		isOnAnotherDay := func(row textfile.Row) bool {
			date, isDay := dayOf(cell(row.Cells, l.column))
			return isDay && !strings.HasPrefix(cell(row.Cells, column), date)
		}
		if !slices.ContainsFunc(data, isOnAnotherDay) {
			l.column = column
			return
		}
	}
}

// areNamedAsPair reports whether two names are like order_date and order_time.
func (l *layout) areNamedAsPair(date, clock int) bool {
	subject := func(column int) []string {
		return slices.DeleteFunc(secret.NameWords(l.name(column)), func(word string) bool {
			return slices.Contains([]string{"date", "day", "datetime", "timestamp", "time", "of"}, word)
		})
	}
	return hasKeyword(l.name(clock), []string{"time"}) && slices.Equal(subject(date), subject(clock))
}

// describeTimes describes the column or columns of the times for the user.
func (l *layout) describeTimes() string {
	if l.dateColumn == noColumn {
		return l.describeColumn(l.column)
	}
	return l.describeColumn(l.dateColumn) + " with " + l.describeColumn(l.column)
}

// dayColumn returns the column that has the dates.
func (l *layout) dayColumn() int {
	if l.dateColumn == noColumn {
		return l.column
	}
	return l.dateColumn
}

// columnAtFault returns the column to name in an error about the time of a row.
func (l *layout) columnAtFault(cells []string) int {
	date := cell(cells, l.dayColumn())
	if !isDate(date) && !isDate(date+" 00:00") {
		return l.dayColumn()
	}
	return l.column
}

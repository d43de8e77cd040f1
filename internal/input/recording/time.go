package recording

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/input/textfile"
	"spillway/internal/secret"
)

// Errors about a single time in a file, wrapped in a textfile.PositionError.
var (
	// ErrBadTime is returned for a value that is neither a decimal number nor a date with a time of
	// day.
	ErrBadTime = errors.New("neither a number of seconds nor a time such as 2026-03-01T12:00:00.250Z")
	// ErrTimeRange is returned for a number that overflows a 64-bit nanosecond clock.
	ErrTimeRange = errors.New("beyond the year 2262 in seconds since 1970")
	// ErrMixedTimes is returned for a time whose notation differs from that of most of the file.
	ErrMixedTimes = errors.New("the file mixes numbers and dates, or dates with and without a time zone")
)

// withAdviceOnTime adds the remedy to one of these errors. It returns others unchanged.
func withAdviceOnTime(err error) error {
	switch {
	case errors.Is(err, ErrMixedTimes):
		return fmt.Errorf("%w; write all times in one way", err)
	case errors.Is(err, ErrBadTime), errors.Is(err, ErrTimeRange):
		return fmt.Errorf(`%w; correct or remove such lines, or, if another column has the times, end the file's name with :N=time`, err)
	default:
		return err
	}
}

// instant is a point in time: seconds from some origin, and nanoseconds within that second.
type instant struct {
	seconds, nanos int64
}

// Start is the date at which a recording begins.
type Start struct {
	Time  time.Time // in UTC
	IsUTC bool      // otherwise the file has no zone, and Time is as written
}

// asStart returns nil for a time before 2000, which is more likely an offset than a date, or after 9999.
func (i instant) asStart(isUTC bool) *Start {
	const firstYear, lastYear = 2000, 9999
	date := time.Unix(i.seconds, 0).UTC()
	if date.Year() < firstYear || date.Year() > lastYear {
		return nil
	}
	return &Start{Time: date, IsUTC: isUTC}
}

// maxDistance is far above the span of any file that is read, and the sum of two cannot overflow.
const maxDistance = 100 * 365 * day

// since returns the time from earlier to i, or about maxDistance in either direction if it is longer.
// The difference cannot overflow: years have four digits, so both times are within +-2^38 seconds.
func (i instant) since(earlier instant) time.Duration {
	const limit = int64(maxDistance / time.Second)
	seconds := max(-limit, min(i.seconds-earlier.seconds, limit))
	return time.Duration(seconds)*time.Second + time.Duration(i.nanos-earlier.nanos)
}

// notation is how the times of a file are written. The zero value reads seconds with a decimal point.
type notation struct {
	dates        bool // dates with a time of day, rather than numbers
	parser       dateParser
	zoned        bool // the dates have a time zone
	decimalMark  textfile.Numbers
	unit         unit
	unitGuessed  bool // the file does not indicate the unit of its numbers, so seconds are assumed
	hasFractions bool // some number has a decimal point, or some time a fraction of a second
}

// unit is the unit of numeric times.
type unit struct {
	name   string
	digits int // decimal digits below one second: 3 for milliseconds
	words  []string
	scale  time.Duration // what the number 1 stands for, in a unit above a second; else 0
}

// serialDates are a spreadsheet's days since 30 December 1899, with the time of day as the fraction.
var serialDates = unit{name: "serial dates", scale: day}

var units = []unit{
	{"seconds", 0, strings.Fields("s sec secs second seconds"), 0},
	{"milliseconds", 3, strings.Fields("ms msec msecs millis millisecond milliseconds"), 0},
	{"microseconds", 6, strings.Fields("us µs μs usec usecs micros microsecond microseconds"), 0},
	{"nanoseconds", 9, strings.Fields("ns nsec nsecs nanos nanosecond nanoseconds"), 0},
}

// unitOf returns the unit that a name ends with, such as time_ms; nil for none.
func unitOf(name string) *unit {
	nameWords := secret.NameWords(name)
	if len(nameWords) == 0 || slices.Contains(nameWords, "per") { // "@timestamp per 30 seconds" names a step
		return nil
	}
	i := slices.IndexFunc(units, func(u unit) bool { return slices.Contains(u.words, nameWords[len(nameWords)-1]) })
	if i < 0 {
		return nil
	}
	return &units[i]
}

// notationOf detects the notation from a column's name and first times, and from the file's cell
// separator.
func notationOf(name string, column []string, separator rune, stated *statement) notation {
	n := notation{unit: units[0], unitGuessed: !strings.Contains(column[0], ":"), decimalMark: textfile.Numbers{Mark: stated.decimalMark}}
	n.parser.order = cmp.Or(stated.order, dateOrderOf(column))
	dates := 0
	for _, text := range column {
		if _, ok := n.parser.parse(text); ok {
			n.zoned = n.zoned || (dates == 0 && n.parser.zoned())
			dates++
		}
		n.decimalMark.Learn(text)
	}
	if n.dates = 2*dates > len(column); n.dates {
		n.unit.name = "dates"
		n.unitGuessed = false
		return n
	}
	if separator != ';' { // a file separated by semicolons probably has decimal commas, so 1.500 may mean 1500 there
		for _, text := range column {
			n.decimalMark.Prefer('.', text)
		}
	}
	if u, isKnown := unitOfTimes(name, column, stated.timeName != ""); isKnown {
		n.unit = u
		n.unitGuessed = false
	}
	return n
}

// unitOfTimes returns the unit that the name or the digits of a column show. Unix times may be grouped by "minute".
func unitOfTimes(name string, column []string, isStated bool) (u unit, isKnown bool) {
	if named := unitOf(name); named != nil {
		return *named, true
	}
	for i := 0; i < len(column) && !isStated; i++ {
		if u, isEpoch := epochUnit(column[i]); isEpoch {
			return u, true
		}
	}

	if name == "time_serial" {
		return serialDates, true
	}
	scale := namedInterval(name)
	return unit{name: "units of " + stepText(scale), scale: scale}, scale > 0
}

// hasSerialDates reports whether the first times are numbers that a spreadsheet shows as dates from 2000 to 2099.
func (f *file) hasSerialDates() bool {
	const year2000, year2100 = 36526, 73051
	fractions := false
	for _, row := range f.head {
		at, err := f.parseInstant(cell(row.Cells, f.column))
		if err == nil && (at.seconds < year2000 || at.seconds >= year2100) {
			return false
		}
		fractions = fractions || at.nanos != 0
	}
	return fractions
}

// scaled converts a number of minutes, hours or days to whole seconds.
func (u *unit) scaled(number instant) (instant, error) {
	const serialOf1970 = 25569
	value := float64(number.seconds) + time.Duration(number.nanos).Seconds()
	if u.scale == day {
		value -= serialOf1970
	}
	seconds := math.Round(value * u.scale.Seconds())
	if seconds >= math.MaxInt64/float64(time.Second) {
		return instant{}, ErrTimeRange
	}
	return instant{seconds: int64(seconds)}, nil
}

// epochUnit infers the unit of a Unix timestamp between 2001 and 2286 from its number of digits.
func epochUnit(text string) (unit, bool) {
	whole, _, _ := strings.Cut(text, ".")
	for _, u := range units {
		if len(whole) == len("1700000000")+u.digits && allDigits(whole) {
			return u, true
		}
	}
	return unit{}, false
}

// hasAbsoluteTimes reports whether the times are dates, or Unix times that their digits show as such.
func (l *layout) hasAbsoluteTimes() bool {
	return l.dates || (!l.unitGuessed && l.unit.scale == 0 && unitOf(l.timeName()) == nil)
}

// hasLocalTimes reports whether the times are dates without a zone.
func (l *layout) hasLocalTimes() bool {
	return (l.dates && !l.zoned && !l.undated) || l.unit.scale == day
}

// parseInstant parses a time in this notation.
func (n *notation) parseInstant(text string) (instant, error) {
	if n.dates {
		return n.parseDate(text)
	}
	number, err := n.decimalMark.Plain(text)
	if err != nil {
		return instant{}, err
	}
	at, err := parseSeconds(number, n.unit.digits)
	if err == nil && n.unit.scale > 0 {
		at, err = n.unit.scaled(at)
	}

	switch {
	case err == nil:
		n.hasFractions = n.hasFractions || at.nanos != 0 || strings.Contains(number, ".")
		return at, nil
	case errors.Is(err, ErrBadTime) && isDate(text):
		return at, fmt.Errorf("%w: %q", ErrMixedTimes, text)
	default:
		return at, fmt.Errorf("%w: %.40q", err, text)
	}
}

func (n *notation) parseDate(text string) (instant, error) {
	t, ok := n.parser.parse(text)
	switch {
	case !ok && isNumber(text), ok && n.parser.zoned() != n.zoned:
		return instant{}, fmt.Errorf("%w: %q", ErrMixedTimes, text)
	case !ok:
		return instant{}, fmt.Errorf("%w: %.40q", ErrBadTime, text)
	}
	n.hasFractions = n.hasFractions || t.Nanosecond() != 0
	return instant{t.Unix(), int64(t.Nanosecond())}, nil
}

// isInstant reports whether a text is a time in any notation.
func isInstant(text string) bool {
	return isNumber(text) || isDate(withoutZoneName(text)) || isTimeOfDay(text)
}

func isNumber(text string) bool {
	_, err := parseSeconds(text, 0)
	return !errors.Is(err, ErrBadTime) // milliseconds since 1970 are out of range
}

// parseSeconds parses a number exactly, because a float64 has too few digits for nanoseconds since
// 1970. Only numbers with an exponent, which some tools print for small values, go through a float.
// To convert the number to seconds, the decimal point moves left by shift digits: 3 for
// milliseconds.
func parseSeconds(text string, shift int) (instant, error) {
	if strings.ContainsAny(text, "eE") {
		return parseExponent(text, shift)
	}
	whole, fraction, _ := strings.Cut(text, ".")
	if !allDigits(whole) || whole+fraction == "" || !allDigits(fraction) {
		return instant{}, ErrBadTime
	}
	if shift > 0 {
		whole = strings.Repeat("0", shift) + whole
		whole, fraction = whole[:len(whole)-shift], whole[len(whole)-shift:]+fraction
	}
	seconds, err := strconv.ParseInt("0"+whole, 10, 64)
	if err != nil || seconds >= math.MaxInt64/int64(time.Second) {
		return instant{}, ErrTimeRange
	}
	nanos, err := strconv.ParseInt((fraction + "000000000")[:9], 10, 64)
	return instant{seconds, nanos}, err
}

func parseExponent(text string, shift int) (instant, error) {
	value, err := strconv.ParseFloat(text, 64)
	value /= math.Pow10(shift)
	if errors.Is(err, strconv.ErrRange) || value >= math.MaxInt64/float64(time.Second)-1 {
		return instant{}, ErrTimeRange
	}
	if err != nil || !(value >= 0) {
		return instant{}, ErrBadTime
	}
	whole, fraction := math.Modf(value)
	return instant{int64(whole), int64(fraction * float64(time.Second))}, nil
}

// allDigits reports whether text contains only decimal digits.
func allDigits(text string) bool {
	return strings.IndexFunc(text, func(r rune) bool { return r < '0' || r > '9' }) < 0
}

package recording

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	// statementSuffix matches the end of "orders.csv:1=time_s:2=msg/s".
	statementSuffix = regexp.MustCompile(`(:\w+=[\w/-]+)+$`)
	statedTimes     = regexp.MustCompile(`^(time|arrivals)(_(?:s|ms|us|ns|min|h|serial))?$`)
	statedMeasure   = regexp.MustCompile(`^([1-9]\d{0,9})?(?:count|msg/([1-9]\d{0,4})?(s|min|h))$`)

	periods = map[byte]time.Duration{'s': time.Second, 'm': time.Minute, 'h': time.Hour} // by their initial
)

// SplitName separates the path of a file from the statement that may follow it, such as ":2=msg/s".
func SplitName(name string) (path, statement string) {
	statement = statementSuffix.FindString(name)
	return strings.TrimSuffix(name, statement), statement
}

// statement is what the user says about a file. It overrides names and cells. Columns are 0-based, or noColumn.
type statement struct {
	timeColumn, dateColumn, valueColumn int

	timeName    string  // the name that would give the times their stated unit, such as time_ms; "" for no unit
	arrivals    bool    // each row is one message
	measure     measure // of valueColumn
	order       dateOrder
	decimalMark byte // '.' or ','; 0 if it is not stated
	gapsAreZero bool
	localZone   bool // the name of a zone after a time is ignored
}

func parseStatement(text string) (statement, error) {
	s := statement{timeColumn: noColumn, dateColumn: noColumn, valueColumn: noColumn}
	for _, part := range strings.Split(text, ":")[1:] {
		if !s.add(part) {
			return s, fmt.Errorf("cannot use %.40q after the file's name; state one column of times as N=time or N=arrivals, and for time "+
				"one of values as N=count, N=msg/s, N=msg/min or N=msg/h (see docs/reference/traffic.md)", ":"+part)
		}
	}
	return s, nil
}

// add reports whether a part such as "2=count" is valid, and agrees with the earlier ones.
func (s *statement) add(part string) bool {
	switch part {
	case "dates=day-first":
		s.order = dayFirst
	case "dates=month-first":
		s.order = monthFirst
	case "decimal=point":
		s.decimalMark = '.'
	case "decimal=comma":
		s.decimalMark = ','
	case "gaps=0":
		s.gapsAreZero = true
	case "zone=local":
		s.localZone = true
	default:
		key, content, _ := strings.Cut(part, "=")
		number, _ := strconv.Atoi(key) // 0 if it is none
		return number > 0 && s.addColumn(number-1, content)
	}
	return true
}

func (s *statement) addColumn(column int, content string) bool {
	times := statedTimes.FindStringSubmatch(content)
	values := statedMeasure.FindStringSubmatch(content)
	switch {
	case content == "date":
		s.dateColumn = column
	case len(times) > 0 && (s.timeColumn == noColumn || s.timeColumn == column):
		s.timeColumn = column
		s.arrivals = s.arrivals || times[1] == "arrivals"
		if times[2] != "" {
			s.timeName = "time" + times[2]
		}
	case len(values) > 0 && s.valueColumn == noColumn:
		s.valueColumn = column
		s.measure.scale, _ = strconv.ParseFloat(cmp.Or(values[1], "1"), 64) // the pattern has checked it
		if values[3] != "" {
			s.measure.period = multipleOf(values[2], values[3])
		}
	default:
		return false
	}
	return s.valueColumn == noColumn || (!s.arrivals && s.valueColumn != s.timeColumn)
}

// multipleOf returns a period such as "5" and "min". The number may be empty.
func multipleOf(number, name string) time.Duration {
	n, _ := strconv.Atoi(number) // 0 if there is none
	return time.Duration(max(n, 1)) * periods[name[0]]
}

// stating returns the part of a statement that says what a column holds.
func stating(column int, content string) string { return fmt.Sprintf(":%d=%s", column+1, content) }

// measure is what the values of a series stand for.
type measure struct {
	scale  float64       // messages for a value of 1
	period time.Duration // in which they arrive; 0 for a count, whose period is the step
}

// String returns the measure as it is stated, such as "msg/5min".
func (m measure) String() string {
	text := "count"
	if m.period > 0 {
		text = "msg/" + strings.ReplaceAll(periodText(m.period), " ", "")
	}
	if m.scale > 1 {
		return fmt.Sprintf("%.0f%s", m.scale, text)
	}
	return text
}

// periodText is stepText without a number of 1.
func periodText(period time.Duration) string { return strings.TrimPrefix(stepText(period), "1 ") }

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

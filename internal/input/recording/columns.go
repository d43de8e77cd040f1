package recording

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"spillway/internal/secret"
)

// Names of tools. With --csv-full-history, Locust 2 has a row for each request name beside the aggregated one.
const (
	locustRate       = "Requests/s"
	locustName       = "Name"
	locustAggregated = "Aggregated"
	splunkSpan       = "_span" // the step
)

var (
	// attributeWords end the names of columns that describe one message.
	attributeWords = slices.Concat(idWords, strings.Fields(
		"size bytes length len status code priority amount price quantity qty latency duration ms user tenant customer partition offset seq sequence version"))
	// flowWords say that what is counted has happened in an interval. Any other word may mean a level, as in
	// MessageCount or pending_order_count.
	flowWords = strings.Fields("order request event record hit call invocation arrival sent published received")
	// fillerWords may stand beside them.
	fillerWords = strings.Fields("count cnt num number n nb no of message msg")

	// countPrefix matches the words of names such as "num_orders", but not of "order_num", which is an id.
	countPrefix = regexp.MustCompile(`^(number of|no of |num |n |nb )`)
	// countCall matches the count of SQL and of query languages like it.
	countCall = regexp.MustCompile(`^(?i:count)(\([^()]*\))?$`)
	// plainName matches the names that mark the traffic among several series.
	plainName = regexp.MustCompile(`^(?i:count|(msgs?|messages)/(s|min|h))$`)
)

// measureOf returns what the name and the cells of a column prove that it measures, or the doubt that they leave.
func (f *file) measureOf(column int, step time.Duration) (measure, error) {
	name := f.name(column)
	doubt := doubtOnScale(name)
	period := cmp.Or(periodOf(name), periodOf(f.unitInCells(column)))
	switch {
	case doubt != nil:
		return measure{}, doubt
	case period > 0:
		return measure{1, period}, nil
	case f.namesProveCounts(name, step):
		return measure{1, 0}, nil
	case isCountName(name):
		return measure{}, fmt.Errorf("is %s the messages of each interval, a rate, or a level such as a queue's depth, which is no traffic?", f.describeColumn(column))
	default:
		return measure{}, fmt.Errorf("is %s a rate, a count for each interval, or a property of one message?", f.describeColumn(column))
	}
}

// namesProveCounts reports whether the header says that a column has counts for each step. A dashboard's
// legend such as "Request count" does not, since people give the same legend to a rate.
func (f *file) namesProveCounts(name string, step time.Duration) bool {
	timeName := f.name(f.column)
	if bucket := periodOf(timeName); bucket > 0 && bucket != step { // Kibana's "@timestamp per 5 minutes"
		return false
	}

	isGenerated := name == "Count of records" || strings.HasPrefix(name, "NumberOf") // by Kibana, and by CloudWatch
	isLegend := timeName == "Time" || (strings.EqualFold(timeName, "time") && strings.Contains(name, " "))
	isField := isCountName(name) && (isGenerated || !isLegend)
	isGrouped := step > 0 && namedInterval(timeName) == step
	return countCall.MatchString(name) || (namesFlow(name) && (isField || isGrouped))
}

// namesFlow reports whether a name has one of flowWords, and nothing that may turn it into a level.
func namesFlow(name string) (isFlow bool) {
	for _, word := range secret.NameWords(name) {
		singular := strings.TrimSuffix(word, "s")
		if slices.Contains(flowWords, singular) {
			isFlow = true
		} else if !slices.Contains(fillerWords, singular) {
			return false
		}
	}
	return isFlow
}

// isCountName reports whether a name such as "RequestCount" or "NumberOfMessagesSent" suggests counts.
func isCountName(name string) bool {
	return hasKeyword(name, []string{"count", "counts", "cnt"}) || countPrefix.MatchString(strings.Join(secret.NameWords(name), " "))
}

// isAttribute reports whether a name such as "user_id" describes one message. The labels of a metric,
// as in {code="200"}, do not.
func isAttribute(name string) bool {
	all := secret.NameWords(name)
	endsLikeAttribute := len(all) > 0 && slices.Contains(attributeWords, all[len(all)-1])
	return endsLikeAttribute && !strings.ContainsAny(name, "={") && periodOf(name) == 0
}

// holdsValues reports whether most cells of a column that are not missing begin with a number. A
// named column without any is a series that begins later.
func (f *file) holdsValues(column int) bool {
	isValue := func(text string) bool {
		return (valuePattern.MatchString(text) || numberAndWords.MatchString(text)) && !dateAlone.MatchString(text)
	}
	numbers := countCells(f.head, column, isValue)
	others := len(f.head) - numbers - countCells(f.head, column, isMissing)
	return numbers > others || (others == 0 && f.name(column) != "")
}

// unitInCells returns the first unit in the cells of a column, such as msg/s.
func (f *file) unitInCells(column int) string {
	for _, row := range f.head {
		if _, unit := splitValue(cell(row.Cells, column)); unit != "" {
			return unit
		}
	}
	return ""
}

// varies reports whether a column has several values, or may have them further down.
func (f *file) varies(column int) bool {
	first := cell(f.head[0].Cells, column)
	return isMissing(first) || countCells(f.head, column, func(text string) bool { return text != first }) > 0
}

// aggregateColumn returns the column that marks Locust's aggregated rows, or noColumn.
func (f *file) aggregateColumn() int {
	column := f.findColumn(locustName)
	if column == noColumn || f.findColumn(locustRate) == noColumn || countCells(f.head, column, isAggregated) == 0 {
		return noColumn
	}
	return column
}

func isAggregated(name string) bool { return strings.EqualFold(name, locustAggregated) }

func (l *layout) findColumn(name string) int {
	return slices.IndexFunc(l.names, func(other string) bool { return strings.EqualFold(other, name) })
}

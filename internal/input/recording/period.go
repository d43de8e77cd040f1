package recording

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"spillway/internal/secret"
)

// period returns the time for which each value counts messages, or the question that the file leaves
// open.
func (f *intervalsFile) period(values []float64) (time.Duration, error) {
	column := f.seriesName
	ofCells := periodOf(f.valueUnit)
	ofName := periodOf(f.name(f.valueColumn))
	switch {
	case ofCells > 0 && ofName > 0 && ofCells != ofName:
		return 0, fmt.Errorf("is %s per %s, as its name says, or in %s, as its cells say? remove the wrong unit", column, stepText(ofName), f.valueUnit)
	case f.statedPeriod() > 0:
		return f.statedPeriod(), nil
	case isCounter(values):
		return 0, fmt.Errorf("%s only grows, like the total of a counter; export its rate, or name the column %q if it has the messages of each interval", column, "per "+stepText(f.step))
	}
	if period := f.impliedPeriod(areWhole(values)); period > 0 {
		return period, nil
	}
	return 0, fmt.Errorf("is %s a rate, or a count for each %s? name it msg/s, msg/min or count in a header line", column, stepText(f.step))
}

// statedPeriod returns the period of the unit in the cells or the name; 0 if they have none.
func (f *intervalsFile) statedPeriod() time.Duration {
	return cmp.Or(periodOf(f.valueUnit), periodOf(f.name(f.valueColumn)))
}

func areWhole(values []float64) bool {
	return !slices.ContainsFunc(values, func(value float64) bool { return value != math.Trunc(value) })
}

// impliedPeriod returns the period of a series whose name and cells have no unit, or 0 if it cannot be
// told. Whole says whether all values are whole numbers: a count with fractions is probably an average.
func (f *intervalsFile) impliedPeriod(whole bool) time.Duration {
	name := f.name(f.valueColumn)
	lower := strings.Join(secret.NameWords(name), " ")
	call := promFunction.FindStringSubmatch(name)
	switch {
	case lower == "rate":
		return time.Second
	case lower == "count" || f.step == time.Second:
		return f.step
	case call != nil:
		if stepRange.MatchString(call[2]) && !arithmetic.MatchString(name) {
			return f.step
		}
	case name == "" || hasKeyword(name, []string{"rate"}):
		return 0
	case whole && f.namesPromiseCounts():
		return f.step
	}
	return 0
}

// namesPromiseCounts reports whether the header says that the values are counts for each step. A dashboard's
// legend such as "Request count" does not, since people give the same legend to a rate.
func (f *intervalsFile) namesPromiseCounts() bool {
	name := f.name(f.valueColumn)
	timeName := f.name(f.column)
	if bucket := periodOf(timeName); bucket > 0 && f.clock.dates { // Kibana's "@timestamp per 5 minutes"
		return bucket == f.step && isCountName(name)
	}
	isAggregate := strings.HasPrefix(strings.ToLower(name), "count") || strings.HasPrefix(name, "NumberOf") // of SQL, and of CloudWatch
	isTypedText := strings.EqualFold(timeName, "time") && strings.Contains(name, " ")
	isLegend := timeName == "Time" || isTypedText // Grafana's header, or that of another dashboard
	isField := isAggregate || !isLegend
	countsByName := isField && isCountName(name)
	return countsByName || namedInterval(timeName) == f.step
}

// isBucketName reports whether a time column is named like the groups of a query, as in SQL's GROUP BY
// minute, CloudWatch's bin(1m) and Kibana's "@timestamp per 5 minutes".
func isBucketName(name string) bool {
	return namedInterval(name) > 0 || hasKeyword(name, []string{"bucket", "bin", "trunc", "per"})
}

package recording

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/input/textfile"
)

// Names in the file NAME_stats_history.csv of Locust 2. With --csv-full-history, each second has a row
// for each request name beside the aggregated one.
const (
	locustRate       = "Requests/s"
	locustName       = "Name"
	locustAggregated = "Aggregated"
)

// chooseSeries takes the only series, the one that the user has named, or Locust's. A sum would be a
// guess: the others may be the same messages, delivered or acked.
func (f *intervalsFile) chooseSeries() error {
	f.aggregateColumn = f.findAggregateColumn()
	series := f.series
	if len(series) > 1 {
		series = slices.DeleteFunc(slices.Clone(series), func(i int) bool { return !answerName.MatchString(f.name(i)) })
	}
	if rate := f.findColumn(locustRate); len(series) == 0 && f.aggregateColumn != noColumn {
		series = []int{rate}
	}
	if len(series) != 1 {
		return fmt.Errorf("which of its %d series is the traffic, such as %s? keep only that column or their sum, or name that one msg/s, msg/min or count; %s",
			len(f.series), f.describeLikelySeries(), adviceOnArrivals)
	}

	f.valueColumn = series[0]
	f.seriesName = f.describeColumn(f.valueColumn)
	return nil
}

// findAggregateColumn returns the column that marks Locust's aggregated rows, or noColumn.
func (f *file) findAggregateColumn() int {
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

// isPartOfAggregate reports whether Locust counts the requests of a row in another one, too.
func (f *intervalsFile) isPartOfAggregate(row *textfile.Row) bool {
	return f.aggregateColumn != noColumn && !isAggregated(cell(row.Cells, f.aggregateColumn))
}

// describeLikelySeries lists the first series that have numbers: those named like a rate, then like a
// count, then the others.
func (f *file) describeLikelySeries() string {
	const maxOffers = 3
	var rates, counts, others, empty []string
	for _, column := range f.series {
		switch name, offer := f.name(column), f.describeColumn(column); {
		case countCells(f.head, column, isMissing) == len(f.head):
			empty = append(empty, offer)
		case periodOf(name) > 0 || hasRateCells(f.head, column):
			rates = append(rates, offer)
		case isCountName(name) || hasKeyword(name, countWords):
			counts = append(counts, offer)
		default:
			others = append(others, offer)
		}
	}

	offers := slices.Concat(rates, counts, others)
	if len(offers) == 0 { // all begin below the first rows
		offers = empty
	}
	return strings.Join(offers[:min(len(offers), maxOffers)], " or ")
}

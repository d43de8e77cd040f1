package recording

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"spillway/internal/input/textfile"
	"spillway/internal/secret"
)

// attributeWords end the names of columns that describe one message, so that they hold no series.
var attributeWords = slices.Concat(idWords, strings.Fields(
	"size bytes length len status code priority amount price quantity qty latency duration ms user tenant customer partition offset seq sequence version"))

// findSeries returns the columns that hold a rate or count for each interval, or nil if each row is
// an arrival.
func (l *layout) findSeries(data []textfile.Row, gaps []time.Duration) []int {
	var numeric, series []int
	for i := range l.width {
		if i != l.column && l.holdsValues(data, i) {
			numeric = append(numeric, i)
			describesRow := isAttribute(l.name(i)) || isRowNumber(data, i)
			if !describesRow || hasRateCells(data, i) || hasKeyword(l.name(i), countWords) {
				series = append(series, i)
			}
		}
	}
	if slices.ContainsFunc(series, func(i int) bool { return l.isSeries(data, i, gaps) }) {
		return series
	}
	for i := range l.width {
		named := i != l.column && hasKeyword(l.name(i), countWords)
		if named || (slices.Contains(numeric, i) && l.countsEvenIntervals(data, i, gaps)) {
			return []int{i}
		}
	}
	return nil
}

// holdsValues reports whether most cells of a column that are not missing begin with a number. A
// named column without any is a series that begins later.
func (l *layout) holdsValues(data []textfile.Row, column int) bool {
	numbers := 0
	others := 0
	for _, row := range data {
		text := cell(row.Cells, column)
		if (valuePattern.MatchString(text) || numberAndWords.MatchString(text)) && !dateAlone.MatchString(text) {
			numbers++
		} else if !isMissing(text) {
			others++
		}
	}
	return numbers > others || (others == 0 && l.name(column) != "")
}

// hasRateCells reports whether a cell of a column has a unit such as msg/s.
func hasRateCells(data []textfile.Row, column int) bool {
	return slices.ContainsFunc(data, func(row textfile.Row) bool {
		_, unit := splitValue(cell(row.Cells, column))
		return unit != "" && periodOf(unit) > 0
	})
}

// isAttribute reports whether a name such as "user_id" describes one message. The labels of a metric,
// as in {code="200"}, do not.
func isAttribute(name string) bool {
	all := secret.NameWords(name)
	endsLikeAttribute := len(all) > 0 && slices.Contains(attributeWords, all[len(all)-1])
	hasLabels := strings.ContainsAny(name, "={")
	return endsLikeAttribute && !hasLabels && periodOf(name) == 0
}

// isRowNumber reports whether a column counts the rows, from 0 or 1.
func isRowNumber(data []textfile.Row, column int) bool {
	numbers := secondsOf(data, column)
	for i, number := range numbers {
		if numbers[0] > time.Second || number != numbers[0]+time.Duration(i)*time.Second {
			return false
		}
	}
	return len(numbers) == len(data) && len(data) > 2
}

// isSeries reports whether a column of numbers is a series: its name or its cells say so, or the
// times are as regular as only a clock makes them. A log of arrivals may have a column in km/h, so a
// unit counts only beside times on a grid.
func (l *layout) isSeries(data []textfile.Row, column int, gaps []time.Duration) bool {
	name := l.name(column)
	isExportedValue := strings.EqualFold(name, "value") && commonStep(gaps) >= time.Minute
	switch {
	case hasKeyword(name, countWords) || answerName.MatchString(name):
		return true
	case periodOf(name) > 0 || hasRateCells(data, column) || isExportedValue:
		return isRegular(gaps) || isOnGrid(gaps) || areDistinctSteps(gaps, commonStep(gaps))
	default:
		return l.hasTimesOfExport(data, gaps)
	}
}

// hasTimesOfExport reports whether the times alone show an export. A file of generated arrivals is
// regular too, so short steps count only in dates, in enough rows, and without ids.
func (l *layout) hasTimesOfExport(data []textfile.Row, gaps []time.Duration) bool {
	const minRows = 10
	step := commonStep(gaps)
	isSparse := len(data) >= minRows && step > time.Second && areDistinctSteps(gaps, min(step, time.Minute))
	if step >= time.Minute {
		return isRegular(gaps) || isSparse
	}
	hasIDs := slices.ContainsFunc(l.names, func(name string) bool { return hasKeyword(name, []string{"id", "uuid"}) && isAttribute(name) })
	followsClock := len(data) >= minRows && (isRegular(gaps) || isSparse)
	return l.hasAbsoluteTimes() && !hasIDs && followsClock
}

// hasAbsoluteTimes reports whether the times are dates, or Unix times that their digits show as such.
func (l *layout) hasAbsoluteTimes() bool {
	return l.dates || (!l.unitGuessed && unitOf(l.name(l.column)) == nil)
}

// checkAttributes asks about a file that was taken for arrivals only because of the name of a column:
// its numbers vary or are missing, and its times are those of an export. One message in each second is plausible.
func (l *layout) checkAttributes(data []textfile.Row, gaps []time.Duration) error {
	if commonStep(gaps) <= time.Second || !l.hasTimesOfExport(data, gaps) {
		return nil
	}
	for i := range l.width {
		if i == l.column {
			continue
		}

		varies := slices.ContainsFunc(data, func(row textfile.Row) bool { return cell(row.Cells, i) != cell(data[0].Cells, i) })
		mayBeSeries := varies || isMissing(cell(data[0].Cells, i))
		if mayBeSeries && l.holdsValues(data, i) && !isIncreasing(data, i) {
			return l.questionOnSeries(i, gaps)
		}
	}
	return nil
}

func (l *layout) questionOnSeries(column int, gaps []time.Duration) error {
	return fmt.Errorf("is %s the traffic of each %s? name it msg/s, msg/min or count, or, %s", l.describeColumn(column), stepText(commonStep(gaps)), adviceOnArrivals)
}

// countsEvenIntervals reports whether a column, whatever its name, has varying integers next to times
// that are evenly spaced by whole minutes (without a header, whole seconds).
func (l *layout) countsEvenIntervals(data []textfile.Row, column int, gaps []time.Duration) bool {
	minStep := time.Second
	if l.names != nil {
		minStep = time.Minute
	}

	isEvenlySpaced := len(gaps) >= 2 && slices.Min(gaps) == slices.Max(gaps)
	if !isEvenlySpaced || gaps[0] < minStep || gaps[0]%minStep != 0 {
		return false
	}
	numbers := secondsOf(data, column)
	whole := !slices.ContainsFunc(numbers, func(n time.Duration) bool { return n%time.Second != 0 })
	return whole && len(numbers) == len(data) && slices.Min(numbers) != slices.Max(numbers)
}

// isRegular reports whether three quarters of the gaps are one step. Above a second, each time may
// instead have the same number of rows, one for each of several series.
func isRegular(gaps []time.Duration) bool {
	step := commonStep(gaps)
	var onStep []int
	for i, gap := range gaps {
		if steps, even := stepsIn(gap.Abs(), step); even && steps == 1 {
			onStep = append(onStep, i)
		}
	}
	if len(onStep) < 2 {
		return false
	}
	rowsPerTime := onStep[1] - onStep[0]
	sameRows := 0
	for i := 1; i < len(onStep); i++ {
		if onStep[i]-onStep[i-1] == rowsPerTime && gaps[onStep[i]-1] == 0 {
			sameRows++
		}
	}
	return 4*len(onStep) >= 3*len(gaps) || (step > time.Second && 4*sameRows*rowsPerTime >= 3*len(gaps))
}

// isOnGrid reports whether three quarters of the gaps are multiples of a step above a second, which
// is the precision of many logs.
func isOnGrid(gaps []time.Duration) bool {
	step := commonStep(gaps)
	multiples := 0
	for _, gap := range gaps {
		if _, even := stepsIn(gap.Abs(), step); even {
			multiples++
		}
	}
	return step > time.Second && 4*multiples >= 3*len(gaps)
}

// areDistinctSteps reports whether all gaps are one or more whole steps, as in a series with many rows
// missing.
func areDistinctSteps(gaps []time.Duration, step time.Duration) bool {
	return step > 0 && !slices.ContainsFunc(gaps, func(gap time.Duration) bool { return gap == 0 || gap%step != 0 })
}

// commonStep returns the most frequent gap other than 0, in whole seconds and in either direction. It
// is 0 for gaps of less than half a second.
func commonStep(gaps []time.Duration) (step time.Duration) {
	frequency := map[time.Duration]int{}
	for _, gap := range gaps {
		if gap != 0 {
			frequency[gap.Abs().Round(time.Second)]++
		}
	}
	most := 0
	for gap, n := range frequency {
		if n > most || (n == most && gap < step) {
			step = gap
			most = n
		}
	}
	return step
}

// stepsIn returns the number of steps in a gap, and whether it is whole. Scrapes and rounded serial
// dates are not exact, so a gap may be off by a tenth of a step.
func stepsIn(gap, step time.Duration) (steps int, even bool) {
	if step == 0 {
		return 0, false
	}
	rounded := gap.Round(step)
	return int(rounded / step), (gap - rounded).Abs() <= step/10
}

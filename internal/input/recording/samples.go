package recording

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"spillway/internal/input/textfile"
)

// collect keeps the time and the value of each row as text, since a later row may decide how to read
// them. Of Locust's rows it keeps the aggregated ones, which include the others.
func (f *intervalsFile) collect() error {
	const maxCell = 64 // longer than any time or number; bounds the memory
	keep := func(text string) string { return strings.Clone(text[:min(len(text), maxCell)]) }
	aggregate := f.aggregateColumn()
	parts := map[string]int{} // a line for each time that has other rows
	for row, err := range f.rows {
		switch {
		case err != nil:
			return err
		case max(len(f.samples), len(parts)) == MaxIntervals:
			return row.At(f.column, errManyIntervals)
		case cell(row.Cells, f.width) != "":
			return row.At(f.width, errors.New("more cells than earlier lines have; put a number with a comma in quotes"))
		}

		switch text := f.timeText(row.Cells); {
		case aggregate != noColumn && !isAggregated(cell(row.Cells, aggregate)):
			parts[keep(text)] = row.Line
		default:
			f.samples = append(f.samples, sample{line: row.Line, timeText: keep(text), valueText: keep(cell(row.Cells, f.valueColumn))})
		}
	}
	return cmp.Or(f.checkSize(), f.table.CheckTotals(), f.checkAggregated(parts))
}

// checkAggregated refuses a time whose requests no aggregated row counts.
func (f *intervalsFile) checkAggregated(parts map[string]int) error {
	for i := range f.samples {
		delete(parts, f.samples[i].timeText)
	}
	if len(parts) == 0 {
		return nil
	}
	line := slices.Min(slices.Collect(maps.Values(parts)))
	return f.errorAt(&sample{line: line}, "this time has no row %q; add it, or remove the rows of this time", locustAggregated)
}

func (f *intervalsFile) parseTimes() (err error) {
	for i := range f.samples {
		s := &f.samples[i]
		if s.local, err = f.parseInstant(s.timeText); err != nil {
			return f.errorAt(s, "%w", withAdviceOnTime(err))
		}
		if i > 0 {
			s.at = f.advance(f.samples[i-1].at, f.samples[i-1].local, s.local)
		}
	}
	return nil
}

func (f *intervalsFile) parseValues() error {
	numbers := f.decimalMarkOfValues()
	columnUnit := ""
	for i := range f.samples {
		s := &f.samples[i]
		if isMissing(s.valueText) {
			s.value = math.NaN()
			continue
		}

		value, unit, err := parseValue(s.valueText, &numbers)
		isFirstUnit := columnUnit == "" && unit != ""
		columnUnit = cmp.Or(columnUnit, unit)
		switch {
		case errors.Is(err, errBadValue):
			return f.errorIn(s, f.seriesName, fmt.Errorf("%w; write a plain number, or leave the cell empty", err))
		case err != nil:
			return f.errorIn(s, f.seriesName, err)
		case unit != "" && unit != columnUnit:
			return f.errorIn(s, f.seriesName, fmt.Errorf("%q has another unit than the %s above it; use one unit", s.valueText, columnUnit))
		case isFirstUnit && !f.isMeasureStated() && periodOf(unit) != f.measure.period:
			return f.askForMeasure(f.errorIn(s, f.seriesName, fmt.Errorf("is it in %v, as its name says, or as in %q?", f.measure, s.valueText)))
		}
		s.value = value
	}
	return nil
}

// decimalMarkOfValues learns the decimal mark from all values. If every mark is like that of 1.500, it is known in two
// cases: a count has commas between its thousands, and between commas or bars a point is decimal, unless a number such as
// 980 stands beside it.
func (f *intervalsFile) decimalMarkOfValues() textfile.Numbers {
	numbers := textfile.Numbers{Mark: f.stated.decimalMark}
	for i := 0; i < len(f.samples) && numbers.Mark == 0; i++ {
		if text := f.samples[i].valueText; strings.ContainsAny(text, ".,") {
			number, _ := splitValue(text)
			numbers.Learn(number)
		}
	}
	if numbers.Mark != 0 {
		return numbers
	}

	hasPoints := slices.ContainsFunc(f.samples, func(s sample) bool { return strings.Contains(s.valueText, ".") })
	hasHundreds := slices.ContainsFunc(f.samples, func(s sample) bool { return len(s.valueText) == len("980") && allDigits(s.valueText) })
	areDecimal := hasPoints && !hasHundreds && strings.ContainsRune(",|", f.table.Separator())
	if areDecimal || (!hasPoints && f.measure.period == 0) {
		numbers.Mark = '.'
	}
	return numbers
}

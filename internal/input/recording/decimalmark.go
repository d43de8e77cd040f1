package recording

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/input/textfile"
)

// decimalMarkOfValues learns the decimal mark from all values. If every mark is like that of 1.500, a
// point is decimal unless something contradicts it. A mark separates thousands in a count, and if the
// numbers without a mark show that. In all other cases, the mark stays unknown.
func (f *intervalsFile) decimalMarkOfValues() (numbers textfile.Numbers) {
	for i := 0; i < len(f.samples) && numbers.Mark == 0; i++ {
		if text := f.samples[i].valueText; strings.ContainsAny(text, ".,") {
			number, _ := splitValue(text)
			numbers.Learn(number)
		}
	}
	if numbers.Mark != 0 {
		return numbers
	}
	has := func(mark string) bool {
		return slices.ContainsFunc(f.samples, func(s sample) bool { return strings.Contains(s.valueText, mark) })
	}
	isCount := isCountName(f.name(f.valueColumn))
	crosses := crossesThousand(f.samples)
	isGrouped := isCount || crosses
	switch {
	case !has("."):
		if isGrouped {
			numbers.Mark = '.'
		}
	case f.suggestsDecimalComma():
		if isGrouped && !has(",") {
			numbers.Mark = ','
		}
	case crosses, isCount && f.table.Separator() != ',':
	default:
		numbers.Mark = '.'
	}
	return numbers
}

// suggestsDecimalComma reports whether the file looks like one from a country with decimal commas: it has
// semicolons, or dates with points and another separator than the comma.
func (f *intervalsFile) suggestsDecimalComma() bool {
	separator := f.table.Separator()
	date := localDate.FindStringSubmatch(f.samples[0].timeText)
	datesSuggestIt := len(date) > 2 && date[2] == "." && separator != ','
	return separator == ';' || datesSuggestIt
}

// crossesThousand reports whether the numbers without a mark reach the hundreds, and are closer to those
// with one if that separates thousands, as 980 is to 1,009.
func crossesThousand(samples []sample) bool {
	const hundred, thousand = 100, 1000
	largestPlain := 0.0
	smallestMarked := math.Inf(1) // read with a decimal mark
	for i := range samples {
		number, _ := splitValue(samples[i].valueText)
		value, err := strconv.ParseFloat(strings.Replace(number, ",", ".", 1), 64)
		switch {
		case err != nil:
		case strings.ContainsAny(number, ".,"):
			smallestMarked = min(smallestMarked, value)
		default:
			largestPlain = max(largestPlain, value)
		}
	}
	return largestPlain >= hundred && largestPlain < thousand && largestPlain/smallestMarked > thousand*smallestMarked/largestPlain
}

// questionOnMark asks about a cell such as 1.500. One unambiguous cell answers for its whole column.
func questionOnMark(text string) string {
	number, _ := splitValue(text)
	decimalMark := ","
	if strings.Contains(number, ",") {
		decimalMark = "."
	}
	return fmt.Sprintf("does the mark in %s separate thousands? in this one cell, write %q if it does, or %q if not", number, number+decimalMark+"0", number+"0")
}

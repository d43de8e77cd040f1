package textfile

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// separators are the supported cell separators. The comma is first, so that separators[1:] are
// those that cannot be part of a number.
const separators = ",;\t|"

// numberWithComma matches a number or time of day that contains commas: 0,25 or 1,200.75 or
// 12:00:00,250. commaAfterDate matches a comma after a date or a time zone, which must be a
// separator.
var (
	numberWithComma = regexp.MustCompile(`^([0-9]+|.*:[0-9]{2}:[0-9]{2}),[0-9]+Z?$|^[0-9]{1,3}(,[0-9]{3})+\.[0-9]*$`)
	commaAfterDate  = regexp.MustCompile(`[0-9][+-][0-9]{2}(:?[0-9]{2})?,`)
)

// dataCell matches a line with a cell that is a number, a date or a time, which a header lacks.
var dataCell = regexp.MustCompile(`(^|[,;\t|]) *"?[-+\[]?(\d\d? \pL{3,9} )?\d[\d.:/ TZ+-]*([AP]M)?"? *($|[,;\t|])`)

// separatorOf detects the cell separator: the one that fits the table best, and among equals the one
// that comes first in most lines. If a comma may be part of a number, the other lines decide: a
// one-cell header or a line without a comma implies a single column. Without either, it returns
// ErrAmbiguousSeparator.
func separatorOf(sample string) (rune, error) {
	var votes [utf8.RuneSelf]int
	best := byte(0)
	oneColumn := false
	firstAmbiguousLine := 0
	lines := strings.Split(sample, "\n")
	for i, line := range lines {
		separator, ambiguous := firstSeparator(line)
		switch {
		case strings.TrimSpace(line) == "":
		case ambiguous && firstAmbiguousLine == 0:
			firstAmbiguousLine = i + 1
		case ambiguous:
		case separator == 0:
			oneColumn = true
		default:
			votes[separator]++
			if best == 0 || votes[separator] > votes[best] {
				best = separator
			}
		}
	}
	switch {
	case best != 0:
		return bestFit(lines, rune(best), votes[','] > 0), nil
	case firstAmbiguousLine > 0 && !oneColumn:
		return ',', &PositionError{Line: firstAmbiguousLine, Err: ErrAmbiguousSeparator}
	case firstAmbiguousLine > 0:
		return ';', nil
	default:
		return ',', nil
	}
}

// bestFit returns the separator that fits the lines better than the preferred one, if there is one.
func bestFit(lines []string, preferred rune, commaMaySeparate bool) rune {
	lines = slices.DeleteFunc(lines, func(line string) bool { return strings.TrimSpace(line) == "" })
	header := ""
	if firstData := slices.IndexFunc(lines, dataCell.MatchString); firstData > 0 {
		header = lines[firstData-1]
		lines = lines[firstData:]
	}

	best := preferred
	for _, separator := range separators {
		isCandidate := separator != ',' || commaMaySeparate
		if isCandidate && fit(separator, header, lines) > fit(best, header, lines) {
			best = separator
		}
	}
	return best
}

// fit is higher for a separator that gives a more consistent table. It counts most that it divides
// the header, then that nine in ten rows have one width, and least that the header has that width or,
// without one, that it sets off a number or a date.
func fit(separator rune, header string, rows []string) (score int) {
	frequency := map[int]int{}
	common := 0
	for _, row := range rows {
		count := countUnquoted(row, separator)
		if frequency[count]++; frequency[count] > frequency[common] {
			common = count
		}
	}
	if common == 0 {
		return 0
	}

	inHeader := countUnquoted(header, separator)
	if inHeader > 0 {
		score += 4
	}
	if 10*frequency[common] >= 9*len(rows) {
		score += 2
	}
	if inHeader == common || (header == "" && slices.ContainsFunc(strings.Split(rows[0], string(separator)), isDataCell)) {
		score++
	}
	return score
}

func isDataCell(text string) bool {
	return !strings.ContainsAny(text, separators) && dataCell.MatchString(text)
}

func countUnquoted(line string, separator rune) (count int) {
	quoted := false
	for _, c := range line {
		quoted = quoted != (c == '"')
		if c == separator && !quoted {
			count++
		}
	}
	return count
}

// firstSeparator returns the first unquoted separator in a line, or 0. It skips a comma that may be
// part of a number; ambiguous reports that the line has only such commas.
func firstSeparator(line string) (separator byte, ambiguous bool) {
	quoted := false
	at := strings.IndexFunc(line, func(c rune) bool {
		quoted = quoted != (c == '"')
		return !quoted && strings.ContainsRune(separators, c)
	})
	if at < 0 {
		return 0, false
	}
	cell := line
	end := strings.IndexAny(line, separators[1:])
	if end >= 0 {
		cell = line[:end]
	}
	cell = strings.TrimSpace(cell)
	switch {
	case line[at] != ',' || !numberWithComma.MatchString(cell) || commaAfterDate.MatchString(cell):
		return line[at], false
	case end < 0:
		return 0, true
	default:
		return line[end], false
	}
}

// separatorLine parses a first line such as Excel's "sep=;" and returns the separator and the
// line's length in bytes, or 0 if there is no such line.
func separatorLine(text string) (separator rune, length int) {
	line, _, more := strings.Cut(text, "\n")
	length = len(line)
	if more {
		length++
	}
	const key = "sep="
	line = strings.Trim(line, "\" ")
	if len(line) <= len(key) || !strings.EqualFold(line[:len(key)], key) || !strings.ContainsRune(separators, rune(line[len(key)])) {
		return 0, 0
	}
	return rune(line[len(key)]), length
}

package recording

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"spillway/internal/input/textfile"
	"spillway/internal/secret"
)

// Errors about the layout of a file of arrival times, wrapped in a textfile.PositionError.
var (
	// ErrWhichColumn is returned when it is unclear which of several columns holds the times.
	ErrWhichColumn = errors.New(`cannot tell which column holds the arrival times; name it "time" in a header line`)
	// ErrCounts is returned for a file with a rate or count for each interval instead of
	// individual arrival times.
	ErrCounts = errors.New("this column appears to hold a rate or count for each interval, which only plan --traffic reads; a replay needs one row per arrival, so write those, or remove the column if it means something else")
)

// layout describes which column of a file holds the times, and their notation.
type layout struct {
	names        []string // column names; nil without a header
	firstDataRow int      // index of the first data row
	headerLine   int      // line of the names, or else of the first row
	column       int      // 0-based index of the time column
	dateColumn   int      // the column with the dates for its times of day, or noColumn
	width        int      // number of cells in the longest row
	series       []int    // columns with a rate or count for each interval; none in a file of arrivals
	notation

	undated       bool // the times are times of day without a date, which start again at midnight
	hasDays       bool // the time column has dates without a time of day, which stand for midnight
	hasOtherDates bool // some column has dates
}

// Keywords in headers, in lower case.
var (
	timeWords  = strings.Fields("time times timestamp ts date datetime at due arrival arrivals arrived when elapsed offset epoch created")
	idWords    = strings.Fields("id ids uuid key index row nr no number line")
	countWords = strings.Fields("count counts cnt requests hits rate rps qps")
	// arrivalWords make up the names that cannot be those of a duration, unlike "elapsed" or "response_time".
	arrivalWords = strings.Fields("t time times timestamp stamp ts epoch unix offset arrival arrived due start created sent at")
	// missingWords stand for a missing value.
	missingWords = strings.Fields("nan nat null none n/a na inf infinity undefined")
)

// detect finds the layout from head, the first rows of a file including any header.
func (l *layout) detect(head []textfile.Row, separator rune) error {
	for _, row := range head {
		l.width = max(l.width, len(row.Cells))
	}
	l.readHeader(head)
	data := head[l.firstDataRow:]
	if len(data) == 0 {
		return nil
	}
	l.headerLine = cmp.Or(l.headerLine, data[0].Line)

	if !l.chooseTimeColumn(data) {
		return &textfile.PositionError{Line: data[0].Line, Cell: l.describeColumn(0), Err: ErrWhichColumn}
	}
	if err := l.pairTimeColumns(data); err != nil {
		return err
	}
	l.undated = l.dateColumn == noColumn && isTimeOfDay(cell(data[0].Cells, l.column))
	l.hasDays = countCells(data, l.column, dateAlone.MatchString) > 0

	times := make([]string, len(data))
	for i := range data {
		var err error
		if times[i], err = l.timeText(data[i].Cells); err != nil {
			return data[i].At(l.column, err)
		}
	}
	l.notation = notationOf(l.name(l.column), times, separator)
	l.series = l.findSeries(data, unshuffled(l.gaps(data)))
	return nil
}

// countCells returns the number of cells of a column that match.
func countCells(data []textfile.Row, column int, matches func(string) bool) (n int) {
	for _, row := range data {
		if matches(cell(row.Cells, column)) {
			n++
		}
	}
	return n
}

// cell returns a cell, or "" if the row is too short.
func cell(cells []string, i int) string {
	if i < len(cells) {
		return cells[i]
	}
	return ""
}

func (l *layout) name(column int) string { return cell(l.names, column) }

// readHeader finds the column names: the row that names a time column, or else the first row of
// words. Title rows may precede it, and a row of units may follow.
func (l *layout) readHeader(head []textfile.Row) {
	if i := cloudWatchHeader(head); i >= 0 {
		l.names = slices.Clone(head[i].Cells)
		l.headerLine = head[i].Line
		l.firstDataRow = i + 1
		return
	}
	wordRows := 0
	for wordRows < len(head) && isHeader(head[wordRows].Cells) {
		wordRows++
		if slices.ContainsFunc(head[wordRows-1].Cells, isTimeName) {
			break
		}
	}
	switch {
	case wordRows == 0:
		return
	case slices.ContainsFunc(head[wordRows-1].Cells, isTimeName):
		l.firstDataRow = wordRows
	default:
		for l.firstDataRow = 1; l.firstDataRow < wordRows && l.isTitle(head[l.firstDataRow-1].Cells, head[l.firstDataRow].Cells); l.firstDataRow++ {
		}
	}
	if slices.ContainsFunc(head[l.firstDataRow-1].Cells, isTimeOfDay) { // a row of data that starts with a word
		l.firstDataRow--
		return
	}
	l.names = slices.Clone(head[l.firstDataRow-1].Cells)
	l.headerLine = head[l.firstDataRow-1].Line
	if l.firstDataRow < len(head) && isUnits(head[l.firstDataRow].Cells) {
		for i, unit := range head[l.firstDataRow].Cells[:min(len(l.names), len(head[l.firstDataRow].Cells))] {
			l.names[i] += " " + unit
		}
		l.firstDataRow++
	}
}

func (l *layout) isTitle(cells, nextCells []string) bool {
	return (l.width > 1 && countNonEmpty(cells) == 1) || len(cells) < len(nextCells)
}

// cloudWatchHeader returns the index of the row that names the series in a download from
// CloudWatch's console, or -1. The rows above it begin with Id, StatusCode, Messages and Full label.
func cloudWatchHeader(head []textfile.Row) int {
	for i := 0; i < len(head) && isHeader(head[i].Cells); i++ {
		if i > 0 && strings.EqualFold(head[i].Cells[0], "Label") && strings.EqualFold(head[i-1].Cells[0], "Full label") {
			return i
		}
	}
	return -1
}

// isHeader reports whether a row starts with a word and contains no time. Markers for a missing
// value do not count as words. Tools mark their own fields with a prefix, as in _time and @timestamp.
func isHeader(cells []string) bool {
	first := ""
	for _, c := range cells {
		if first = c; c != "" {
			break
		}
	}
	letter, _ := utf8.DecodeRuneInString(strings.TrimLeft(first, "_@$"))
	missing := slices.Contains(missingWords, strings.ToLower(first))
	startsWithWord := (unicode.IsLetter(letter) || first == "#") && !missing
	return startsWithWord && !slices.ContainsFunc(cells, isInstant)
}

// isUnits reports whether a row below the header lists the columns' units.
func isUnits(cells []string) bool {
	hasUnit := false
	for _, text := range cells {
		text = strings.Trim(text, "[]()")
		hasUnit = hasUnit || unitOf(text) != nil
		isTime := isInstant(text) || isTimeOfDay(text)
		if isTime || (len(cells) == 1 && !hasUnit) {
			return false
		}
	}
	return hasUnit
}

func countNonEmpty(cells []string) (n int) {
	for _, c := range cells {
		if c != "" {
			n++
		}
	}
	return n
}

// isTimeName reports whether a column name suggests a time.
// The unit of "time/s" is that of a time, and the unit of "msg/s" is not.
func isTimeName(name string) bool {
	if hasKeyword(name, timeWords) {
		return true
	}
	return unitOf(name) != nil && (periodOf(name) == 0 || secret.NameWords(name)[0] == "t")
}

func hasKeyword(name string, keywords []string) bool {
	return slices.ContainsFunc(secret.NameWords(name), func(word string) bool { return slices.Contains(keywords, word) })
}

// chooseTimeColumn selects the time column. It prefers one named "time", then one that holds dates,
// then one with another time-like name. Otherwise it takes the first column. It returns false if
// that guess is unsafe: there are other columns, and either the first is named like an id or a
// count, or several are increasing.
func (l *layout) chooseTimeColumn(data []textfile.Row) bool {
	bestRank := 0
	increasingColumns := 0
	for i := range l.width {
		rank := l.timeRank(data, i)
		_, isEpoch := epochUnit(cell(data[0].Cells, i))
		isTie := rank > 0 && rank == bestRank
		winsTie := isTie && isEpoch && !holdsTimes(data, l.column)
		if rank > bestRank || winsTie {
			l.column = i
			bestRank = rank
		}
		if isIncreasing(data, i) {
			increasingColumns++
		}
	}
	if i := l.findSpreadsheetTimes(data); i >= 0 && (bestRank == 0 || !holdsTimes(data, l.column)) {
		l.column = i
		return true
	}
	if bestRank > 0 || l.width == 1 {
		return true
	}

	isNamedOtherwise := hasKeyword(l.name(0), idWords) || hasKeyword(l.name(0), countWords)
	return increasingColumns < 2 && !isNamedOtherwise
}

// timeRank is higher for a column that is more likely to hold the times, and 0 if nothing suggests that.
func (l *layout) timeRank(data []textfile.Row, column int) (rank int) {
	name := secret.NameWords(l.name(column))
	startsWithTime := len(name) > 0 && name[0] == "time"
	if startsWithTime && (len(name) == 1 || unitOf(l.name(column)) != nil) {
		rank += 4
	}
	if isTimeName(l.name(column)) {
		rank++
	}
	if holdsDates(data, column) {
		rank += 2
	}
	return rank
}

// holdsTimes reports whether a column has dates, Unix times, or numbers in order. One that is named
// "arrivals" or "created" may hold counts instead.
func holdsTimes(data []textfile.Row, column int) bool {
	numbers := secondsOf(data, column)
	slices.Reverse(numbers)
	descending := slices.IsSorted(numbers)
	slices.Reverse(numbers)
	_, isEpoch := epochUnit(cell(data[0].Cells, column))
	isOrdered := descending || slices.IsSorted(numbers)
	return isEpoch || (isInstant(cell(data[0].Cells, column)) && isOrdered)
}

// findSpreadsheetTimes returns the first column that has dates in a country's format or times of
// day, or else one that is named like "hour"; -1 if there is none.
func (l *layout) findSpreadsheetTimes(data []textfile.Row) int {
	isTime := func(text string) bool { return isLocalDate(text) || isTimeOfDay(text) }
	if i := slices.IndexFunc(data[0].Cells, isTime); i >= 0 {
		return i
	}
	return slices.IndexFunc(l.names, func(name string) bool { return namedInterval(name) > 0 })
}

// holdsDates reports whether most cells of a column are dates that begin with the year.
func holdsDates(data []textfile.Row, column int) bool {
	var parser dateParser
	beginsWithYear := func(text string) bool {
		_, ok := parser.parse(text)
		return ok && !isLocalDate(text)
	}
	return 2*countCells(data, column, beginsWithYear) > len(data)
}

// isIncreasing reports whether a column holds non-decreasing numbers, over enough rows to rule out
// chance.
func isIncreasing(data []textfile.Row, column int) bool {
	numbers := secondsOf(data, column)
	hasEnoughNumbers := len(numbers) == len(data) && len(data) > 2
	return hasEnoughNumbers && slices.IsSorted(numbers) && numbers[0] != numbers[len(numbers)-1]
}

// secondsOf parses the numbers of a column as seconds, whatever their real unit.
func secondsOf(data []textfile.Row, column int) (numbers []time.Duration) {
	for _, row := range data {
		if at, err := parseSeconds(cell(row.Cells, column), 0); err == nil {
			numbers = append(numbers, time.Duration(at.seconds)*time.Second+time.Duration(at.nanos))
		}
	}
	return numbers
}

// describeColumn describes a column for the user.
func (l *layout) describeColumn(column int) string {
	if name := l.name(column); name != "" {
		return fmt.Sprintf("column %d, %.40q", column+1, name)
	}
	return fmt.Sprintf("column %d", column+1)
}

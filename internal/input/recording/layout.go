package recording

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"spillway/internal/input/textfile"
	"spillway/internal/secret"
)

// Errors about the layout of a file of arrival times, wrapped in a textfile.PositionError.
var (
	// ErrWhichColumn is returned when it is unclear which of several columns holds the times.
	ErrWhichColumn = errors.New(`cannot tell which column holds the arrival times`)
	// ErrCounts is returned for a file with a rate or count for each interval instead of
	// individual arrival times.
	ErrCounts = errors.New("this column appears to hold a rate or count for each interval, which only plan --traffic reads; a replay needs one row per arrival")
)

// layout describes which column of a file holds the times, and their notation.
type layout struct {
	stated       statement
	names        []string // column names; nil without a header
	titles       int      // rows above the names
	firstDataRow int      // index of the first data row
	headerLine   int      // line of the names, or else of the first row
	column       int      // 0-based index of the time column
	dateColumn   int      // the column with the dates for its times of day, or noColumn
	width        int      // number of cells in the longest row
	valueColumn  int      // the column that is read as a series, or noColumn
	notation

	parts   []timePart // of each column
	undated bool       // the times are times of day without a date, which start again at midnight
	hasDays bool       // the time column has dates without a time of day, which stand for midnight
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

	if last := max(l.stated.timeColumn, l.stated.dateColumn, l.stated.valueColumn); last >= l.width {
		return fmt.Errorf("it has no column %d, only %d", last+1, l.width)
	}
	if err := l.chooseTimes(data); err != nil {
		return err
	}
	l.undated = l.dateColumn == noColumn && isTimeOfDay(cell(data[0].Cells, l.column))
	l.hasDays = countCells(data, l.column, dateAlone.MatchString) > 0

	times := make([]string, len(data))
	for i := range data {
		times[i] = l.timeText(data[i].Cells)
	}
	if zone := unknownZone(times[0]); zone != "" {
		return ask(data[0].At(l.column, fmt.Errorf("the zone %s is unknown, so this is %w", zone, ErrBadTime)), never, ":zone=local")
	}
	l.notation = notationOf(l.timeName(), times, separator, &l.stated)
	if l.undated {
		l.unit.name = "times of day"
	}
	return nil
}

// timeName returns the name that may give the unit of the times.
func (l *layout) timeName() string { return cmp.Or(l.stated.timeName, l.name(l.column)) }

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

// readHeader finds the column names among the first rows of words: in the first that names a time column, or else in the
// last. So does CloudWatch's console, in a row that begins with Label. A row of units may follow.
func (l *layout) readHeader(head []textfile.Row) {
	for l.firstDataRow < len(head) && isHeader(head[l.firstDataRow].Cells) {
		l.firstDataRow++
	}
	if l.firstDataRow == 0 {
		return
	}

	named := slices.IndexFunc(head[:l.firstDataRow], func(row textfile.Row) bool {
		isTitle := l.width > 1 && strings.Join(row.Cells[1:], "") == ""
		return !isTitle && slices.ContainsFunc(row.Cells, isTimeName)
	})
	if named >= 0 && head[l.firstDataRow-1].Cells[0] != "Label" {
		l.firstDataRow = named + 1
	}
	l.titles = l.firstDataRow - 1
	l.names = slices.Clone(head[l.firstDataRow-1].Cells)
	l.headerLine = head[l.firstDataRow-1].Line
	if l.firstDataRow < len(head) && isUnits(head[l.firstDataRow].Cells) {
		for i, unit := range head[l.firstDataRow].Cells[:min(len(l.names), len(head[l.firstDataRow].Cells))] {
			l.names[i] += " " + unit
		}
		l.firstDataRow++
	}
}

// isHeader reports whether a row starts with a word and contains no time. Markers for a missing
// value do not count as words. Tools mark their own fields with a prefix, as in _time and @timestamp.
func isHeader(cells []string) bool {
	first := cmp.Or(cells...)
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
		if isInstant(text) || (len(cells) == 1 && !hasUnit) {
			return false
		}
	}
	return hasUnit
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

// describeColumn describes a column for the user.
func (l *layout) describeColumn(column int) string {
	if name := l.name(column); name != "" {
		return fmt.Sprintf("column %d, %.40q", column+1, name)
	}
	return fmt.Sprintf("column %d", column+1)
}

package arrival

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"spillway/internal/input/textfile"
)

// Errors about a file of arrival times as a whole, within an textfile.PlaceError.
var (
	// ErrWhichColumn is returned when nothing shows which of several columns holds the times.
	ErrWhichColumn = errors.New(`which column holds the arrival times? name it "time" in a line above all others`)
	// ErrCounts is returned for a file that says how many arrived, and not when each did.
	ErrCounts = errors.New("this column seems to say how many arrived in each interval; give each arrival a line of its own, or leave the column out if it says something else")
)

// layout is where the times of a file stand and how they are written.
type layout struct {
	names  []string // of the columns; nil without a header
	begin  int      // the first row of data
	column int      // of the times, counted from 0
	width  int      // cells of the longest row
	notation
}

// Words of headers, in lower case.
var (
	timeWords = strings.Fields("time times timestamp ts date datetime at due arrival arrivals arrived when elapsed offset epoch created")
	idWords   = strings.Fields("id ids uuid key index row nr no number line")
	countWord = strings.Fields("count counts cnt requests hits rate rps qps")
)

// layoutOf finds the times by the header and by what the first rows hold.
func layoutOf(head []textfile.Row, separator rune) (layout, error) {
	var l layout
	for _, row := range head {
		l.width = max(l.width, len(row.Cells))
	}
	l.readHeader(head)
	data := head[l.begin:]
	if len(data) == 0 {
		return l, nil
	}
	if !l.choose(data) {
		return l, &textfile.PlaceError{Line: data[0].Line, Err: ErrWhichColumn}
	}
	column := make([]string, len(data))
	for i, row := range data {
		column[i] = cell(row.Cells, l.column)
	}
	l.notation = notationOf(l.name(l.column), column, separator)
	if i := l.counts(column, data); i >= 0 {
		return l, data[0].At(i, ErrCounts)
	}
	return l, nil
}

// cell returns a cell, "" where a row is too short.
func cell(cells []string, i int) string {
	if i < len(cells) {
		return cells[i]
	}
	return ""
}

func (l *layout) name(column int) string { return cell(l.names, column) }

// readHeader finds the names of the columns: the row that names a time, or else the first row of words. Titles may stand above and a row of
// units below.
func (l *layout) readHeader(head []textfile.Row) {
	words := 0
	for words < len(head) && isHeader(head[words].Cells) {
		words++
		if slices.ContainsFunc(head[words-1].Cells, isTime) {
			break
		}
	}
	switch {
	case words == 0:
		return
	case slices.ContainsFunc(head[words-1].Cells, isTime):
		l.begin = words
	default:
		for l.begin = 1; l.begin < words && l.width > 1 && filled(head[l.begin-1].Cells) == 1; l.begin++ { // titles
		}
	}
	l.names = slices.Clone(head[l.begin-1].Cells)
	if l.begin < len(head) && isUnits(head[l.begin].Cells) {
		for i, unit := range head[l.begin].Cells[:min(len(l.names), len(head[l.begin].Cells))] {
			l.names[i] += " " + unit
		}
		l.begin++
	}
}

// isHeader reports whether a row begins with a word and holds no time. What stands for a missing value is no word.
func isHeader(cells []string) bool {
	first := ""
	for _, c := range cells {
		if first = c; c != "" {
			break
		}
	}
	letter, _ := utf8.DecodeRuneInString(first)
	missing := slices.Contains(strings.Fields("nan nat null none n/a na inf infinity"), strings.ToLower(first))
	return (unicode.IsLetter(letter) || first == "#") && !missing && !slices.ContainsFunc(cells, isInstant)
}

// isUnits reports whether a row stands below a header and says what the columns count.
func isUnits(cells []string) bool {
	known := false
	for _, text := range cells {
		text = strings.Trim(text, "[]()")
		known = known || unitOf(text) != nil
		if len(cells) == 1 && !known || isInstant(text) {
			return false
		}
	}
	return known
}

func filled(cells []string) (n int) {
	for _, c := range cells {
		if c != "" {
			n++
		}
	}
	return n
}

// isTime reports whether a header names a time.
func isTime(name string) bool { return has(name, timeWords) || unitOf(name) != nil }

func has(name string, some []string) bool {
	return slices.ContainsFunc(words(name), func(word string) bool { return slices.Contains(some, word) })
}

// words returns the words of a header in lower case: those of "created_at", "Created At" and "createdAt" are the same.
func words(name string) []string {
	var b strings.Builder
	lower := false
	for _, c := range name {
		if lower && unicode.IsUpper(c) {
			b.WriteByte(' ')
		}
		lower = unicode.IsLower(c)
		b.WriteRune(unicode.ToLower(c))
	}
	return strings.FieldsFunc(b.String(), func(c rune) bool { return !unicode.IsLetter(c) })
}

// choose finds the column of the times: the one that is named "time", then one that holds dates, then one with another name for a time. Without
// any it is the first one, unless that has the name of an id, or others do not fall either.
func (l *layout) choose(data []textfile.Row) bool {
	best := 0
	rising := 0
	for i := range l.width {
		rank := 0
		if name := words(l.name(i)); len(name) > 0 && name[0] == "time" && (len(name) == 1 || unitOf(l.name(i)) != nil) {
			rank += 4
		}
		if isTime(l.name(i)) {
			rank++
		}
		if holdsDates(data, i) {
			rank += 2
		}
		if rank > best {
			l.column, best = i, rank
		}
		if rises(data, i) {
			rising++
		}
	}
	return best > 0 || l.width == 1 || rising < 2 && !has(l.name(0), idWords) && !has(l.name(0), countWord)
}

// holdsDates reports whether most cells of a column are dates.
func holdsDates(data []textfile.Row, column int) bool {
	n := 0
	for _, row := range data {
		if _, ok := new(clock).parse(cell(row.Cells, column)); ok {
			n++
		}
	}
	return 2*n > len(data)
}

// rises reports whether a column holds numbers of which none is below the one before, over rows enough not to be chance.
func rises(data []textfile.Row, column int) bool {
	numbers := secondsOf(data, column)
	return len(numbers) == len(data) && len(data) > 2 && slices.IsSorted(numbers) && numbers[0] != numbers[len(numbers)-1]
}

// secondsOf returns the numbers of a column, which may count anything.
func secondsOf(data []textfile.Row, column int) (numbers []time.Duration) {
	for _, row := range data {
		if at, err := parseSeconds(cell(row.Cells, column), 0); err == nil {
			numbers = append(numbers, time.Duration(at.seconds)*time.Second+time.Duration(at.nanos))
		}
	}
	return numbers
}

// counts returns a column that says how many arrived at each time, or -1. Its name says so, or times in equal steps of whole minutes (without a
// header, of whole seconds), beside whole numbers that change.
func (l *layout) counts(times []string, data []textfile.Row) int {
	step := l.step(times)
	for i := range l.width {
		if i == l.column {
			continue
		}
		if has(l.name(i), countWord) {
			return i
		}
		least := time.Second
		if l.names != nil {
			least = time.Minute
		}
		if step >= least && step%least == 0 && changes(secondsOf(data, i), len(data)) {
			return i
		}
	}
	return -1
}

// step returns what lies between every two times; 0 when that differs, or there are too few to tell.
func (l *layout) step(times []string) time.Duration {
	var step time.Duration
	var last instant
	for i, text := range times {
		at, err := l.instant(text)
		between := time.Duration(at.seconds-last.seconds)*time.Second + time.Duration(at.nanos-last.nanos)
		if err != nil || i > 1 && between != step || len(times) < 3 {
			return 0
		}
		step, last = between, at
	}
	return step
}

// changes reports whether there are so many whole numbers, and not all the same.
func changes(numbers []time.Duration, want int) bool {
	whole := !slices.ContainsFunc(numbers, func(n time.Duration) bool { return n%time.Second != 0 })
	return whole && len(numbers) == want && slices.Min(numbers) != slices.Max(numbers)
}

// where says in words where the times stand.
func (l *layout) where() string {
	if name := l.name(l.column); name != "" {
		return fmt.Sprintf("column %d, %.40q", l.column+1, name)
	}
	return fmt.Sprintf("column %d", l.column+1)
}

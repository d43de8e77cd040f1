package textfile

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	// sampled is how much of a table its separator is found by, in bytes.
	sampled = 64 << 10
	// maxRow bounds a row, in bytes: a quotation mark that is never closed would otherwise hold the rest of the file.
	maxRow = 1 << 20
)

// Errors about tables, within a PlaceError.
var (
	// ErrQuotes is returned for quotation marks that do not fit together.
	ErrQuotes = errors.New("a quotation mark without its partner; a cell in quotation marks has one at each end, and two for each within")
	// ErrTwoReadings is returned for a table whose commas may part cells or fractions.
	ErrTwoReadings = errors.New("may be two cells or a number with a decimal comma; begin the file with a line sep=, for cells, or sep=; for numbers")
)

// Table reads the rows of a table, as spreadsheets, databases and people write them: with commas, semicolons, tabs or bars between the cells,
// quoted or not. A first line like "sep=;" names the separator; otherwise the first rows show it. Rows without content are
// passed over. It is not safe for concurrent use.
type Table struct {
	rows      *csv.Reader
	bound     *bounded
	separator rune
	skipped   int // lines in front of what rows reads
	last      int // line of the last row
	err       error
}

// Row is one row of a table. It is valid until the next one is read; Clone keeps it.
type Row struct {
	Line  int      // counted from 1
	Cells []string // without blanks around them

	table  *Table
	places []PlaceError // of the cells of a clone
}

// Clone returns a row that stays.
func (r *Row) Clone() Row {
	kept := Row{Line: r.Line, Cells: slices.Clone(r.Cells), places: make([]PlaceError, len(r.Cells))}
	for i := range r.Cells {
		kept.places[i] = r.place(i)
	}
	return kept
}

func (r *Row) place(cell int) PlaceError {
	if r.places != nil {
		return r.places[cell]
	}
	line, column := r.table.rows.FieldPos(cell)
	return PlaceError{Line: line + r.table.skipped, Column: column}
}

// NewTable returns the table that a reader holds, however its text was saved. What is wrong with it is told by Next.
func NewTable(from io.Reader) *Table {
	in := bufio.NewReaderSize(Text(from), sampled)
	t := &Table{bound: &bounded{from: in}}
	sample := begin(in)
	if named, line := separatorLine(sample); line > 0 {
		t.separator, t.skipped = named, 1
		_, _ = in.Discard(line) // it was there two lines ago
	} else {
		t.separator, t.err = separatorOf(sample)
	}
	if strings.Contains(sample, `" `) {
		t.bound.from = &lines{from: in, mend: endAtQuotes}
	}
	t.rows = csv.NewReader(t.bound)
	t.rows.Comma, t.rows.FieldsPerRecord, t.rows.ReuseRecord = t.separator, -1, true
	t.rows.TrimLeadingSpace = t.separator != '\t' // it would take tabs, too
	return t
}

// begin returns the first whole lines.
func begin(in *bufio.Reader) string {
	sample, err := in.Peek(sampled) // an error comes again when it is read
	if err == nil {
		sample = sample[:bytes.LastIndexByte(sample, '\n')+1]
	}
	return string(sample)
}

// Separator returns what stands between the cells.
func (t *Table) Separator() rune { return t.separator }

// Next returns the next row that has content, or io.EOF after the last one. A problem of one row is a PlaceError, and the next call goes on
// behind it: with ErrQuotes the row holds the cells in front of the problem. Other errors come from reading and end the table.
func (t *Table) Next() (Row, error) {
	if t.err != nil {
		return Row{}, t.err
	}
	for {
		t.bound.left = maxRow
		cells, err := t.rows.Read()
		row := Row{Cells: cells, table: t}
		if len(cells) > 0 {
			line, _ := t.rows.FieldPos(0)
			row.Line = line + t.skipped
		}
		if err != nil {
			err = t.problem(&row, err)
			return row, err
		}
		t.last = row.Line
		if trim(cells) {
			return row, nil
		}
	}
}

// trim takes the blanks around cells away and reports whether anything is left.
func trim(cells []string) (content bool) {
	for i, cell := range cells {
		cells[i] = strings.TrimSpace(cell)
		content = content || cells[i] != ""
	}
	return content
}

// At returns a problem of a cell, counted from 0, with its place.
func (r *Row) At(cell int, err error) error {
	if cell >= len(r.Cells) {
		return &PlaceError{Line: r.Line, Err: err}
	}
	place := r.place(cell)
	place.Err = err
	return &place
}

// problem puts an error of the CSV reader into words that say what to do.
func (t *Table) problem(row *Row, err error) error {
	var parse *csv.ParseError
	switch {
	case errors.Is(err, errLongRow):
		t.err = &PlaceError{Line: max(row.Line, t.last+1), Err: ErrQuotes}
		return t.err
	case !errors.As(err, &parse):
		t.err = err
		return err
	}
	trim(row.Cells)
	row.Line = parse.StartLine + t.skipped
	if parse.StartLine != parse.Line { // it ends far behind the mark that is too much
		return &PlaceError{Line: row.Line, Err: ErrQuotes}
	}
	return &PlaceError{Line: row.Line, Column: parse.Column, Err: ErrQuotes}
}

var errLongRow = fmt.Errorf("a row of more than %d bytes", maxRow)

// bounded ends with an error when too much was read at once.
type bounded struct {
	from io.Reader
	left int
}

// Read implements io.Reader.
func (b *bounded) Read(p []byte) (int, error) {
	if b.left <= 0 {
		return 0, errLongRow
	}
	n, err := b.from.Read(p)
	b.left -= n
	return n, err
}

// separators are what may stand between cells; the comma is the first, since it may also belong to a number.
const separators = ",;\t|"

// oneNumber is a number or a time of day with commas of its own: 0,25 or 1,200.75 or 12:00:00,250. A comma behind a date or a time zone
// belongs to neither.
var (
	oneNumber = regexp.MustCompile(`^([0-9]+|.*:[0-9]{2}:[0-9]{2}),[0-9]+Z?$|^[0-9]{1,3}(,[0-9]{3})+\.[0-9]*$`)
	dateOrEnd = regexp.MustCompile(`[0-9][+-][0-9]{2}(:?[0-9]{2})?,`)
)

// separatorOf finds what parts the cells of a table, by the first separator in each line. Where a comma may belong to a number, the other lines
// decide: a header of one cell, or a line without a comma, shows that there is one column. With none of either it is ErrTwoReadings.
func separatorOf(sample string) (rune, error) {
	var votes [utf8.RuneSelf]int
	best, single, open := byte(0), false, 0
	for i, line := range strings.Split(sample, "\n") {
		mark, number := firstSeparator(line)
		switch {
		case strings.TrimSpace(line) == "":
		case number && open == 0:
			open = i + 1
		case number:
		case mark == 0:
			single = true
		default:
			votes[mark]++
			if best == 0 || votes[mark] > votes[best] {
				best = mark
			}
		}
	}
	switch {
	case best != 0:
		return rune(best), nil
	case open > 0 && !single:
		return ',', &PlaceError{Line: open, Err: ErrTwoReadings}
	case open > 0:
		return ';', nil
	default:
		return ',', nil
	}
}

// firstSeparator returns the first separator of a line outside quotation marks, 0 for none. A comma within a number is passed over; number
// says that there are only such commas.
func firstSeparator(line string) (separator byte, number bool) {
	quoted := false
	at := strings.IndexFunc(line, func(c rune) bool {
		quoted = quoted != (c == '"')
		return !quoted && strings.ContainsRune(separators, c)
	})
	if at < 0 {
		return 0, false
	}
	cell, end := line, strings.IndexAny(line, separators[1:])
	if end >= 0 {
		cell = line[:end]
	}
	cell = strings.TrimSpace(cell)
	switch {
	case line[at] != ',' || !oneNumber.MatchString(cell) || dateOrEnd.MatchString(cell):
		return line[at], false
	case end < 0:
		return 0, true
	default:
		return line[end], false
	}
}

// separatorLine reads a first line like "sep=;", as Excel knows it, and returns its length; 0 when there is none.
func separatorLine(text string) (separator rune, length int) {
	line, _, more := strings.Cut(text, "\n")
	length = len(line)
	if more {
		length++
	}
	const key = "sep="
	line = strings.Trim(line, `" `)
	if len(line) <= len(key) || !strings.EqualFold(line[:len(key)], key) || !strings.ContainsRune(separators, rune(line[len(key)])) {
		return 0, 0
	}
	return rune(line[len(key)]), length
}

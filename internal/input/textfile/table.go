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
	// sampleBytes is how much of a table is used to detect its separator.
	sampleBytes = 64 << 10
	// maxRow limits a row, in bytes. Otherwise an unclosed quote would buffer the rest of the file.
	maxRow = 1 << 20
)

// Table errors, wrapped in a PositionError.
var (
	// ErrQuotes is returned for unbalanced quotes.
	ErrQuotes = errors.New("unbalanced quotation mark; put one at each end of a quoted cell, and double each one inside it")
	// ErrAmbiguousSeparator is returned when a table's commas could be separators or decimal marks.
	ErrAmbiguousSeparator = errors.New("may be two cells or a number with a decimal comma; begin the file with a line sep=, for cells, or sep=; for numbers")
)

// Table reads delimited rows as spreadsheets, databases and people write them: separated by commas,
// semicolons, tabs or bars, quoted or not. A first line such as "sep=;" sets the separator;
// otherwise it is detected from the first rows. Empty rows are skipped. It is not safe for
// concurrent use.
type Table struct {
	rows      *csv.Reader
	limit     *limitedReader
	separator rune
	skipped   int // lines consumed before the CSV reader started
	lastLine  int // line of the last row
	totals    totals
	err       error
}

// Row is one row of a table. It is valid until the next call to Next; use Clone to retain it.
type Row struct {
	Line  int      // 1-based
	Cells []string // trimmed

	table     *Table
	positions []PositionError // cell positions; set only in a clone
}

// Clone returns a copy that stays valid after Next.
func (r *Row) Clone() Row {
	kept := Row{Line: r.Line, Cells: slices.Clone(r.Cells), positions: make([]PositionError, len(r.Cells))}
	for i := range r.Cells {
		kept.positions[i] = r.position(i)
	}
	return kept
}

func (r *Row) position(cell int) PositionError {
	if r.positions != nil {
		return r.positions[cell]
	}
	line, column := r.table.rows.FieldPos(cell)
	return PositionError{Line: line + r.table.skipped, Column: column}
}

// NewTable returns a Table that reads from any encoding that Text accepts. Next reports errors.
func NewTable(from io.Reader) *Table {
	in := bufio.NewReaderSize(Text(from), sampleBytes)
	t := &Table{limit: &limitedReader{from: in}}
	sample := peekSample(in)
	if separator, length := separatorLine(sample); length > 0 {
		t.separator = separator
		t.skipped = 1
		_, _ = in.Discard(length) // cannot fail: already peeked
	} else {
		t.separator, t.err = separatorOf(sample)
	}
	if strings.Contains(sample, `" `) {
		t.limit.from = &lineReader{from: in, rewrite: trimAfterQuotes}
	}
	t.rows = csv.NewReader(t.limit)
	t.rows.Comma = t.separator
	t.rows.FieldsPerRecord = -1
	t.rows.ReuseRecord = true
	t.rows.TrimLeadingSpace = t.separator != '\t' // it would trim tabs, too
	return t
}

// peekSample returns the first complete lines without consuming them.
func peekSample(in *bufio.Reader) string {
	sample, err := in.Peek(sampleBytes) // Read returns the error again
	if err == nil {
		sample = sample[:bytes.LastIndexByte(sample, '\n')+1]
	}
	return string(sample)
}

// Separator returns the cell separator.
func (t *Table) Separator() rune { return t.separator }

// Next returns the next non-empty row, or io.EOF after the last one. An error in one row is a
// PositionError, and the next call continues after that row; with ErrQuotes, the row holds the cells
// before the error. Other errors are read errors and end the table.
func (t *Table) Next() (Row, error) {
	if t.err != nil {
		return Row{}, t.err
	}
	for {
		t.limit.left = maxRow
		cells, err := t.rows.Read()
		row := Row{Cells: cells, table: t}
		if len(cells) > 0 {
			line, _ := t.rows.FieldPos(0)
			row.Line = line + t.skipped
		}
		if err != nil {
			err = t.translateError(&row, err)
			return row, err
		}
		t.lastLine = row.Line
		if trim(cells) {
			t.totals.observe(&row)
			return row, nil
		}
	}
}

// trim trims each cell and reports whether any is non-empty.
func trim(cells []string) (content bool) {
	for i, cell := range cells {
		cells[i] = strings.TrimSpace(cell)
		content = content || cells[i] != ""
	}
	return content
}

// At wraps err with the position of a cell (0-based).
func (r *Row) At(cell int, err error) error {
	if cell >= len(r.Cells) {
		return &PositionError{Line: r.Line, Err: err}
	}
	position := r.position(cell)
	position.Err = err
	return &position
}

// translateError turns an error of the CSV reader into one that says what to do.
func (t *Table) translateError(row *Row, err error) error {
	var parse *csv.ParseError
	switch {
	case errors.Is(err, errLongRow):
		t.err = &PositionError{Line: max(row.Line, t.lastLine+1), Err: ErrQuotes}
		return t.err
	case !errors.As(err, &parse):
		t.err = err
		return err
	}
	trim(row.Cells)
	row.Line = parse.StartLine + t.skipped
	if parse.StartLine != parse.Line { // parsing failed far past the stray quote
		return &PositionError{Line: row.Line, Err: ErrQuotes}
	}
	return &PositionError{Line: row.Line, Column: parse.Column, Err: ErrQuotes}
}

var errLongRow = fmt.Errorf("row is longer than %d bytes", maxRow)

// limitedReader returns errLongRow once left bytes have been read.
type limitedReader struct {
	from io.Reader
	left int
}

// Read implements io.Reader.
func (l *limitedReader) Read(p []byte) (int, error) {
	if l.left <= 0 {
		return 0, errLongRow
	}
	n, err := l.from.Read(p)
	l.left -= n
	return n, err
}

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

// separatorOf detects the cell separator from the first separator in each line. If a comma may be
// part of a number, the other lines decide: a one-cell header or a line without a comma implies a
// single column. Without either, it returns ErrAmbiguousSeparator.
func separatorOf(sample string) (rune, error) {
	var votes [utf8.RuneSelf]int
	best := byte(0)
	oneColumn := false
	firstAmbiguousLine := 0
	for i, line := range strings.Split(sample, "\n") {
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
		return rune(best), nil
	case firstAmbiguousLine > 0 && !oneColumn:
		return ',', &PositionError{Line: firstAmbiguousLine, Err: ErrAmbiguousSeparator}
	case firstAmbiguousLine > 0:
		return ';', nil
	default:
		return ',', nil
	}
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
	line = strings.Trim(line, `" `)
	if len(line) <= len(key) || !strings.EqualFold(line[:len(key)], key) || !strings.ContainsRune(separators, rune(line[len(key)])) {
		return 0, 0
	}
	return rune(line[len(key)]), length
}

var (
	psqlRule   = regexp.MustCompile(`^-[-+]+$`)
	psqlFooter = regexp.MustCompile(`^\(\d+ rows?\)$`)
)

// IsPsqlRule reports whether a trimmed line is the rule that psql draws below the header of a table.
func IsPsqlRule(line string) bool { return line != "" && line[0] == '-' && psqlRule.MatchString(line) }

// IsPsqlFooter reports whether a trimmed line is the row count that psql prints below a table.
func IsPsqlFooter(line string) bool {
	return line != "" && line[0] == '(' && psqlFooter.MatchString(line)
}

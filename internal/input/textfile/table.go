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
	// DescribeColumn, if set, names a column (0-based) in the errors of Row.At.
	DescribeColumn func(column int) string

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
	kept := Row{Line: r.Line, Cells: slices.Clone(r.Cells), table: r.table, positions: make([]PositionError, len(r.Cells))}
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

// UseDecimalMark resolves ErrAmbiguousSeparator by the decimal mark of the table's numbers, unless that is 0. Call it before Next.
func (t *Table) UseDecimalMark(mark byte) {
	if mark == 0 || !errors.Is(t.err, ErrAmbiguousSeparator) {
		return
	}

	t.err = nil
	if mark == ',' {
		t.separator = ';'
		t.rows.Comma = ';'
	}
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
	position := PositionError{Line: r.Line}
	if cell < len(r.Cells) {
		position = r.position(cell)
	}
	if r.table.DescribeColumn != nil {
		position.Cell = r.table.DescribeColumn(cell)
	}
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

var (
	psqlRule   = regexp.MustCompile(`^[-+─┌├└][-+─┬┼┴┐┤┘]+$`)
	psqlFooter = regexp.MustCompile(`^(\(\d+ rows?\)|Time: [\d.,]+ ms( \(.*\))?)$`)
)

// IsPsqlRule reports whether a trimmed line is a rule that psql draws around a table, or below its header.
func IsPsqlRule(line string) bool { return !startsWithDigit(line) && psqlRule.MatchString(line) }

// IsPsqlFooter reports whether a trimmed line is the row count or the timing that psql prints below a table.
func IsPsqlFooter(line string) bool { return !startsWithDigit(line) && psqlFooter.MatchString(line) }

// startsWithDigit spares most rows the patterns.
func startsWithDigit(line string) bool { return line != "" && line[0] >= '0' && line[0] <= '9' }

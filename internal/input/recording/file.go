package recording

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"slices"

	"spillway/internal/input/textfile"
)

// file is one pass over a table.
type file struct {
	*source
	layout

	table     *textfile.Table
	limited   *io.LimitedReader
	head      []textfile.Row // the first rows below the header
	headErr   error          // what ended the head early, such as io.EOF
	line      int            // line number of the last row
	cellsRead int            // of the last row, up to any error
	inHeader  bool           // the last row was a header or a title
	comments  int            // lines that were skipped as such
}

// readOnce reads the file with one statement. A QuestionError in its error has no choices yet.
func (s *source) readOnce(statementText string) (Traffic, error) {
	stated, err := parseStatement(statementText)
	if err != nil {
		return Traffic{}, err
	}

	f := &file{source: s, limited: &io.LimitedReader{R: s.from, N: s.maxBytes + 1}}
	f.layout = layout{stated: stated, dateColumn: noColumn, valueColumn: noColumn}
	text := bufio.NewReader(textfile.Text(f.limited))
	start, _ := text.Peek(text.Size()) // Read returns the error again
	switch isJSON := jsonStart.Match(start); {
	case isJSON && s.isReplay:
		return Traffic{}, errJSONReplay
	case isJSON:
		return readPrometheus(text, &stated)
	case textfile.Check(start) != nil:
		return Traffic{}, fmt.Errorf("%w, and if it is a workbook, save it as CSV", textfile.ErrNotText)
	}

	if err := f.readHead(textfile.WithPlainBars(start, textfile.WithoutComments(text, &f.comments))); err != nil {
		return Traffic{}, err
	}
	traffic, err := f.read()
	if err != nil {
		return Traffic{}, f.withLine(err)
	}
	traffic.addNotes(f.notesOnOmissions()...)
	return traffic, nil
}

// readHead reads the first rows, and detects the layout from them.
func (f *file) readHead(text io.Reader) error {
	f.table = textfile.NewTable(text)
	f.table.DescribeColumn = f.describeColumn
	f.table.UseDecimalMark(f.stated.decimalMark)
	for len(f.head) < headRows && f.headErr == nil {
		var row textfile.Row
		if row, f.headErr = f.next(); f.headErr == nil {
			f.head = append(f.head, row.Clone())
			f.inHeader = isHeader(row.Cells)
		}
	}
	f.inHeader = false

	err := f.detect(f.head, f.table.Separator())
	f.head = f.head[f.firstDataRow:]
	return err
}

// withLine gives an error about a whole column the line of the header.
func (f *file) withLine(err error) error {
	if _, hasLine := errors.AsType[*textfile.PositionError](err); hasLine || f.headerLine == 0 {
		return err
	}
	if q, isQuestion := errors.AsType[*QuestionError](err); isQuestion {
		q.cause = f.withLine(q.cause)
		return q
	}
	return &textfile.PositionError{Line: f.headerLine, Err: err}
}

func (f *file) notesOnOmissions() (notes []string) {
	for i := 0; i < f.width && f.names == nil && notes == nil; i++ {
		if !slices.Contains([]int{f.column, f.dateColumn, f.valueColumn}, i) && f.varies(i) {
			notes = append(notes, fmt.Sprintf("it has no header, and columns whose values vary are ignored, such as column %d", i+1))
		}
	}
	if skipped := f.titles + f.comments; skipped > 0 {
		notes = append(notes, fmt.Sprintf("lines skipped as titles, or as comments that begin with #: %d", skipped))
	}
	return notes
}

// firstTime returns the text of the first row's time. There must be one.
func (f *file) firstTime() string { return f.timeText(f.head[0].Cells) }

// rows yields every row below the header, and last any error that ends the reading.
func (f *file) rows(yield func(*textfile.Row, error) bool) {
	for i := range f.head {
		if !yield(&f.head[i], nil) {
			return
		}
	}
	var row textfile.Row
	err := f.headErr
	for err == nil {
		if row, err = f.next(); err == nil && !yield(&row, nil) {
			return
		}
	}
	if errors.Is(err, io.EOF) {
		return
	}
	if place := new(textfile.PositionError); !errors.As(err, &place) {
		err = &textfile.PositionError{Line: f.line + 1, Err: err}
	} else if errors.Is(err, textfile.ErrQuotes) {
		place.Cell = f.describeColumn(f.cellsRead)
	}
	yield(nil, err)
}

// next returns the next row. An unbalanced quote is an error only up to the time column, since logs
// often have such quotes in later columns. One that has swallowed further lines has no column, and stays an error.
func (f *file) next() (textfile.Row, error) {
	row, err := f.table.Next()
	for err == nil && f.isDecoration(&row) {
		row, err = f.table.Next()
	}
	place, hasPlace := errors.AsType[*textfile.PositionError](err)
	isStrayQuote := hasPlace && place.Column > 0 && errors.Is(err, textfile.ErrQuotes)
	if isStrayQuote && len(row.Cells) > max(f.column, f.dateColumn) {
		err = nil
	}
	f.cellsRead = len(row.Cells)
	if err == nil {
		f.line = row.Line
	}
	return row, err
}

// isDecoration reports whether a row is psql's footer, its border, or its line of dashes below the header.
// Further down, dashes are a missing value.
func (f *file) isDecoration(row *textfile.Row) bool {
	first := row.Cells[0]
	isRule := len(row.Cells) == 1 && textfile.IsPsqlRule(first) && (f.inHeader || first[0] != '-')
	return isRule || (len(row.Cells) == 1 && textfile.IsPsqlFooter(first))
}

// checkSize returns an error if the reading has reached the limit of bytes.
func (f *file) checkSize() error {
	if f.limited.N > 0 {
		return nil
	}
	return &textfile.PositionError{Line: f.line, Err: fmt.Errorf("%w: more than %d bytes; export a shorter time, or fewer columns", ErrLongReplay, f.maxBytes)}
}

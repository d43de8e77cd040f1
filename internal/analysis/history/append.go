package history

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/input/textfile"
	"spillway/internal/sys/wholefile"
)

// errUTF16 is returned for a history in UTF-16, to which UTF-8 rows cannot be appended.
var errUTF16 = errors.New("is saved as UTF-16; save it as CSV in UTF-8")

// Check returns the error that Append would return for the file as it is.
func Check(path string) error {
	_, err := openToAppend(path)
	return err
}

// Append adds a row, unless the file has its measurements already. Columns that the file lacks are added on the right.
func Append(path string, e Entry) error {
	f, err := openToAppend(path)
	if err != nil || f.contains(e) {
		return err
	}

	columns, cells := f.cellsOf(e)
	head := slices.Clone(f.head.Cells)
	for _, row := range f.rows { // cells without a header must not get one
		head = append(head, make([]string, max(0, len(row.Cells)-len(head)))...)
	}
	width := len(head)
	for _, column := range columns {
		if columnIndex(head, column) < 0 {
			head = append(head, column)
		}
	}
	row := make([]string, len(head))
	for i, column := range columns {
		row[columnIndex(head, column)] = cells[i]
	}

	lineEnd := cmp.Or(string(lineEnds.Find(f.text)), "\n")
	added := f.format(row) + lineEnd
	switch {
	case f.head.Cells == nil:
		added = f.format(head) + lineEnd + added
	case !bytes.HasSuffix(f.text, []byte(lineEnd)):
		added = lineEnd + added
	}
	if f.head.Cells == nil || len(head) == width {
		return wholefile.Append(path, []byte(added))
	}
	return wholefile.Write(path, append(f.widened(head), added...))
}

func openToAppend(path string) (*file, error) {
	f, err := open(path)
	if err == nil && bytes.IndexByte(f.text, 0) >= 0 { // in UTF-16, every ASCII character has a zero byte
		return nil, fmt.Errorf("%s %w", path, errUTF16)
	}
	return f, err
}

// contains reports whether the file has the measurements of e: the same values, at the same time or later. A row's
// time is never before the end of its last run, so an earlier row is of other runs.
func (f *file) contains(e Entry) bool {
	return slices.ContainsFunc(f.rows, func(row textfile.Row) bool {
		written, _ := time.Parse(time.RFC3339, f.cell(row, "time")) // see Entry.Time
		differs := func(figure Figure) bool {
			there, _ := f.number(row, figure.Name) // an invalid cell is unknown
			return there != nil && f.numberText(there) != f.numberText(figure.Value)
		}
		return !written.Before(e.Time.Truncate(time.Second)) && !slices.ContainsFunc(e.Figures, differs)
	})
}

func (f *file) cellsOf(e Entry) (columns, cells []string) {
	columns = []string{"time", "revision", "status", "base"}
	cells = []string{e.Time.UTC().Format(time.RFC3339), e.Revision, e.Status, e.Base}
	for _, figure := range e.Figures {
		columns = append(columns, figure.Name, figure.Name+ratioSuffix, figure.Name+limitSuffix)
		cells = append(cells, f.numberText(figure.Value), f.numberText(figure.Ratio), f.numberText(figure.Limit))
	}
	return columns, cells
}

func (f *file) numberText(x *float64) string {
	if x == nil {
		return ""
	}
	return strings.Replace(strconv.FormatFloat(*x, 'g', 6, 64), ".", string(cmp.Or(f.numbers.Mark, '.')), 1)
}

// format returns a row with the file's separator, and without a line ending.
func (f *file) format(cells []string) string {
	var b strings.Builder
	w := textfile.NewTableWriter(&b)
	w.Comma = f.separator
	_ = w.WriteAll([][]string{cells}) // writes to a Builder cannot fail
	return strings.TrimSuffix(b.String(), "\n")
}

var lineEnds = regexp.MustCompile(`\r\n|\r|\n`)

// widened returns the text with the further names of head, and empty cells below them. Every other byte stays.
func (f *file) widened(head []string) []byte {
	ends := append(lineEnds.FindAllIndex(f.text, -1), []int{len(f.text)})
	var out []byte
	copied := 0
	extend := func(row textfile.Row, cells []string) {
		line := row.Line - 1
		start := 0
		if line > 0 {
			start = ends[line-1][1]
		}
		for bytes.Count(f.text[start:ends[line][0]], []byte(`"`))%2 == 1 { // a quoted cell has a line break
			line++
		}
		out = append(out, f.text[copied:ends[line][0]]...)
		out = append(out, string(f.separator)+f.format(cells[len(row.Cells):])...)
		copied = ends[line][0]
	}

	extend(f.head, head)
	for _, row := range f.rows {
		extend(row, make([]string, len(head)))
	}
	return append(out, f.text[copied:]...)
}

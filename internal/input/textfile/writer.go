package textfile

import (
	"encoding/csv"
	"io"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

// TableWriter is a csv.Writer whose text a spreadsheet never evaluates as a formula. Every CSV file
// is written through it.
type TableWriter struct{ *csv.Writer }

// NewTableWriter returns a TableWriter that writes to w.
func NewTableWriter(w io.Writer) TableWriter {
	return TableWriter{csv.NewWriter(w)} //nolint:forbidigo // This is the one use.
}

// Write buffers one row; call Flush after the last.
func (w TableWriter) Write(row []string) error {
	cells := make([]string, len(row))
	for i, cell := range row {
		cells[i] = escapeFormula(cell)
	}
	return w.Writer.Write(cells)
}

// WriteAll writes the rows, and flushes.
func (w TableWriter) WriteAll(rows [][]string) error {
	for _, row := range rows {
		if err := w.Write(row); err != nil {
			return err
		}
	}
	w.Flush()
	return w.Error()
}

// formulaSigns are the characters that start a formula (OWASP, CSV Injection), and their full-width
// forms.
const formulaSigns = "=+@＝＋＠－-"

// formulaStart also matches inside a cell: a spreadsheet that expects semicolons or tabs starts a
// new cell there, and does not see the quotes around a line break.
var formulaStart = regexp.MustCompile(`(^|[;\t\r\n])([ "]*[` + formulaSigns + `])`)

// escapeFormula puts an apostrophe before whatever could start a formula. Numbers stay numbers.
func escapeFormula(cell string) string {
	if first, _ := utf8.DecodeRuneInString(strings.TrimLeft(cell, ` "`)); !strings.ContainsRune(formulaSigns, first) && !strings.ContainsAny(cell, ";\t\r\n") {
		return cell // such as an id, for which the expression is slow
	}
	if _, err := strconv.ParseFloat(strings.Replace(cell, ",", ".", 1), 64); err == nil {
		return cell
	}
	return formulaStart.ReplaceAllString(cell, "$1'$2")
}

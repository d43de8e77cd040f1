// Package history keeps the CSV file to which each gate adds a row, and finds the drifts in it.
//
// People save that file in spreadsheets. So it keeps its separator, decimal mark, line ending, titles and own columns, and
// no cell that exists is rewritten. An empty cell is unknown.
package history

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/input/textfile"
	"spillway/internal/result"
)

// Entry is the row of one gate.
type Entry struct {
	Time     time.Time // the end of the candidate's last run; zero if a spreadsheet has respelled it
	Revision string
	Status   string
	Base     string // what the candidate was compared with; "" in the rows of earlier releases
	Figures  []Figure
}

// Figure is a metric of an Entry. Each number is nil if it is unknown.
type Figure struct {
	Name  string
	Value *float64 // of the candidate
	Ratio *float64 // to the base; it stays comparable when machines change
	Limit *float64 // the worst Ratio that the gate allows, so it is below 1 if more is better
}

// The names of the figures that are no path of a result.
const (
	Capacity       = "capacity_per_second"
	HeadroomPrefix = "headroom." // precedes the name of a scenario
)

// A figure has three columns: its name, and that with each of these suffixes.
const (
	ratioSuffix = ".ratio"
	limitSuffix = ".limit"
)

// ErrNoHeader is returned for a table that is no history.
var ErrNoHeader = errors.New("is not the history of a gate: no row names the columns time, revision and status")

// maxBytes limits a history. A row takes about 300 bytes.
const maxBytes = 32 << 20

// file is a history as it was read.
type file struct {
	text      []byte
	head      textfile.Row   // without cells for a new file
	rows      []textfile.Row // below head
	separator rune
	numbers   textfile.Numbers // knows the decimal mark, if a figure shows it
}

// Read returns the entries of a history, oldest first. All have the same figures, in the order of the columns.
func Read(path string) ([]Entry, error) {
	f, err := open(path)
	if err != nil {
		return nil, err
	}

	var entries []Entry
	for _, row := range f.rows {
		if f.cell(row, "status") == "" || f.cell(row, "time") == "" || isHeader(row) { // such as a note or a total
			continue
		}
		e, err := f.entry(row)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		entries = append(entries, e)
	}
	if !slices.ContainsFunc(entries, func(e Entry) bool { return e.Time.IsZero() }) { // a spreadsheet may have sorted the rows
		slices.SortStableFunc(entries, func(a, b Entry) int { return a.Time.Compare(b.Time) })
	}
	return entries, nil
}

// open reads a history, which is empty if the file does not exist. Rows above the header are titles.
func open(path string) (*file, error) {
	text, err := textfile.ReadFile(path, maxBytes)
	switch {
	case errors.Is(err, textfile.ErrTooLarge):
		return nil, fmt.Errorf("%s %w; use a new file, or remove old rows", path, err)
	case err != nil && !errors.Is(err, os.ErrNotExist):
		return nil, err
	}

	table := textfile.NewTable(bytes.NewReader(text))
	f := &file{text: text, separator: table.Separator()}
	for rows := 0; ; rows++ {
		row, err := table.Next()
		seeksHeader := f.head.Cells == nil
		switch {
		case errors.Is(err, io.EOF) && rows > 0 && seeksHeader:
			return nil, fmt.Errorf("%s %w", path, ErrNoHeader)
		case errors.Is(err, io.EOF):
			f.learnDecimalMark()
			return f, nil
		case errors.Is(err, textfile.ErrQuotes) && seeksHeader:
			continue // a title is free text, whose quotes need not be valid CSV
		case err != nil:
			return nil, fmt.Errorf("%s: %w", path, err)
		case !seeksHeader:
			f.rows = append(f.rows, row.Clone())
		case isHeader(row):
			f.head = row.Clone()
		}
	}
}

func isHeader(row textfile.Row) bool {
	return columnIndex(row.Cells, "time") >= 0 && columnIndex(row.Cells, "revision") >= 0 && columnIndex(row.Cells, "status") >= 0
}

// columnIndex returns the index of a name in a header, or -1. An exact match wins over one that differs
// in upper and lower case.
func columnIndex(head []string, name string) int {
	if index := slices.Index(head, name); index >= 0 {
		return index
	}
	return slices.IndexFunc(head, func(cell string) bool { return strings.EqualFold(cell, name) })
}

// figureNames returns the figures that have a column of ratios.
func (f *file) figureNames() (names []string) {
	for _, column := range f.head.Cells {
		if name, isRatio := strings.CutSuffix(strings.ToLower(column), ratioSuffix); isRatio {
			names = append(names, name)
		}
	}
	return names
}

func (f *file) learnDecimalMark() {
	names := f.figureNames()
	for _, row := range f.rows {
		for _, name := range names {
			f.numbers.Learn(f.cell(row, name))
			f.numbers.Learn(f.cell(row, name+ratioSuffix))
		}
	}
}

// cell returns "" if the file or the row lacks the column.
func (f *file) cell(row textfile.Row, column string) string {
	if i := columnIndex(f.head.Cells, column); i >= 0 && i < len(row.Cells) {
		return row.Cells[i]
	}
	return ""
}

func (f *file) entry(row textfile.Row) (Entry, error) {
	e := Entry{Revision: f.cell(row, "revision"), Status: strings.ToLower(f.cell(row, "status")), Base: f.cell(row, "base")}
	e.Time, _ = time.Parse(time.RFC3339, f.cell(row, "time")) // see Entry.Time

	for _, name := range f.figureNames() {
		value, valueErr := f.number(row, name)
		ratio, ratioErr := f.number(row, name+ratioSuffix)
		limit, limitErr := f.number(row, name+limitSuffix)
		if err := errors.Join(valueErr, ratioErr, limitErr); err != nil {
			return e, err
		}
		e.Figures = append(e.Figures, Figure{name, value, ratio, limit})
	}
	return e, nil
}

func (f *file) number(row textfile.Row, column string) (*float64, error) {
	text := f.cell(row, column)
	if text == "" {
		return nil, nil //nolint:nilnil // Unknown is nil.
	}

	plain, err := f.numbers.Plain(text)
	if err != nil {
		return nil, row.At(columnIndex(f.head.Cells, column), err)
	}
	x, err := strconv.ParseFloat(strings.Replace(plain, ",", ".", 1), 64) // Plain leaves the comma of 4,4E-02
	if err != nil || x < 0 {
		return nil, row.At(columnIndex(f.head.Cells, column), fmt.Errorf("%q is no value of %s; write a number without a unit, or leave the cell empty", text, column))
	}
	return result.Number(x), nil
}

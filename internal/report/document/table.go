package document

import (
	"cmp"
	"slices"

	"spillway/internal/result"
)

// NoValue fills a cell without a value.
const NoValue = "-"

// Table has rows of equal length, whose first cell names the row. One without rows is not shown.
type Table struct {
	Importance Importance
	Head       []string // may be nil; a terminal breaks a head at its first line feed
	Rows       [][]Cell // the most important first, since a full screen drops the last
	Hint       string   // explains the table; not on the screen

	KeptRows int   // the number of first rows that decide the answer, which no screen drops, and Markdown does not fold
	Optional []int // the columns that a narrow screen drops, in this order
	IsList   bool  // the last column has sentences, which a terminal wraps and nothing cuts; a terminal shows no Head
}

// Cell is a part of a table.
type Cell struct {
	Text    string
	Tone    Tone
	IsProse bool   // its column is aligned left, and wraps on the page
	Code    string // shown below the text on the page, such as a threshold as it is typed
	Anchor  string // the id of the text's definition on the page
	Links   []Link // follow the text

	Below []string // further lines of the last cell in a list's row
}

// Link is a text that the page links, unless Href is empty.
type Link struct{ Text, Href string }

func (t Table) isEmpty() bool  { return len(t.Rows) == 0 }
func (Table) template() string { return "tables" }

// Cells returns a cell for each text.
func Cells(texts ...string) []Cell {
	cells := make([]Cell, len(texts))
	for i, text := range texts {
		cells[i].Text = text
	}
	return cells
}

// Prose returns a cell with a sentence.
func Prose(text string) Cell { return Cell{Text: text, IsProse: true} }

// AddRow appends a row of plain cells.
func (t *Table) AddRow(texts ...string) { t.Rows = append(t.Rows, Cells(texts...)) }

// WithoutEmptyColumns returns the table without the columns in which no cell has a value. The first column stays.
func (t Table) WithoutEmptyColumns() Table {
	var empty []int
	for column := 1; len(t.Rows) > 0 && column < len(t.Rows[0]); column++ {
		hasValue := func(row []Cell) bool { return !slices.Contains([]string{"", NoValue}, row[column].plainText()) }
		if !slices.ContainsFunc(t.Rows, hasValue) {
			empty = append(empty, column)
		}
	}
	return t.withoutColumns(empty)
}

func (t Table) withoutColumns(columns []int) Table {
	kept := t
	kept.Head = without(t.Head, columns)
	kept.Rows = nil
	for _, row := range t.Rows {
		kept.Rows = append(kept.Rows, without(row, columns))
	}

	kept.Optional = nil
	for _, optional := range t.Optional {
		if !slices.Contains(columns, optional) {
			kept.Optional = append(kept.Optional, len(without(make([]int, optional), columns)))
		}
	}
	return kept
}

func without[T any](items []T, indexes []int) (kept []T) {
	for i, item := range items {
		if !slices.Contains(indexes, i) {
			kept = append(kept, item)
		}
	}
	return kept
}

// plainText returns the cell for a format without links.
func (c Cell) plainText() string {
	var links []string
	for _, link := range c.Links {
		links = append(links, link.Text)
	}
	return result.Joined(" ", c.Text, result.Joined(", ", links...))
}

// Figures are the main numbers of an answer. The page shows them as tiles.
type Figures struct {
	Importance Importance
	Items      []Figure
}

// Figure is a named value.
type Figure struct {
	Name   string
	Anchor string // the id of its definition on the page
	Value  string // with its unit
	Detail string // qualifies the value, such as "p99, in a run"

	// These may be set unless the figure is compared.
	Label     string // a shorter name for text
	Statistic string // precedes the value in text, such as "p99"
	Aside     string // follows the value, such as "(5 min in production)"
	Remark    string // a clause that follows the value and its detail

	// These are set if the figure is compared.
	Current     string // with the settings that the user has now
	CurrentTone Tone
	Limit       string // with its operator
	Status      string // of the limit, such as "met"
	Tone        Tone   // of the status
}

func (f Figures) isEmpty() bool  { return len(f.Items) == 0 }
func (Figures) template() string { return "tiles" }

// asText returns a table if a figure is compared, and otherwise a note for each.
func (f Figures) asText() (blocks []Block) {
	if slices.ContainsFunc(f.Items, func(item Figure) bool { return item.Current != "" || item.Limit != "" }) {
		return []Block{f.asTable()}
	}

	for _, item := range f.Items {
		value := result.Joined(", ", result.Joined(" ", item.Statistic, item.Value, item.Aside), item.Detail)
		blocks = append(blocks, Note{Importance: f.Importance, Label: cmp.Or(item.Label, item.Name), Texts: []string{result.Joined("; ", value, item.Remark)}})
	}
	return blocks
}

func (f Figures) asTable() Table {
	t := Table{Importance: f.Importance, Head: []string{"", "current", "new", "limit", "outcome", ""}, Optional: []int{5}}
	if !slices.ContainsFunc(f.Items, func(item Figure) bool { return item.Current != "" }) {
		t.Head[2] = "value"
	}

	for _, item := range f.Items {
		t.Rows = append(t.Rows, append(Cells(item.Name, item.Current, item.Value, item.Limit, item.Status), Prose(item.Detail)))
	}
	return t.WithoutEmptyColumns()
}

// textBlocks returns the notes and tables of a section whose importance is within a range. Figures become either.
func (s *Section) textBlocks(least, most Importance) (blocks []Block) {
	if s.IsAppendix {
		return nil
	}

	isInRange := func(importance Importance) bool { return least <= importance && importance <= most }
	for _, block := range s.Blocks {
		switch b := block.(type) {
		case Note:
			if isInRange(b.Importance) {
				blocks = append(blocks, b)
			}
		case Table:
			if isInRange(b.Importance) {
				blocks = append(blocks, b)
			}
		case Figures:
			if isInRange(b.Importance) {
				blocks = append(blocks, b.asText()...)
			}
		}
	}
	return blocks
}

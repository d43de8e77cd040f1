package rundoc

import (
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/report/document"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

// facts are named values of one run. They become a table of their own, or a column beside those of other runs.
type facts []fact

type fact struct {
	name  document.Cell
	value document.Cell
}

// add appends a value, unless it is empty.
func (f *facts) add(name, value string) {
	f.addCell(document.Cell{Text: name}, document.Cell{Text: value})
}

// addText is add for a value that may be long.
func (f *facts) addText(name string, parts ...string) {
	f.addCell(document.Cell{Text: name}, document.Prose(result.Joined(" ", parts...)))
}

// addDefined is add for a name that links to a heading, or to the first cell of a row, of docs/reference/measurement.md.
func (f *facts) addDefined(name, definition, value string) {
	f.addCell(defined(name, definition), document.Cell{Text: value})
}

func (f *facts) addCell(name, value document.Cell) {
	if value.Text != "" {
		*f = append(*f, fact{name, value})
	}
}

func defined(name, definition string) document.Cell {
	return document.Cell{Text: name, Anchor: definitionID(definition)}
}

func (f facts) table(head ...string) document.Table { return tableOfColumns(head, f) }

// tableOfColumns returns a row for each name that some column has, in the order of their first appearance.
func tableOfColumns(head []string, columns ...facts) document.Table {
	t := document.Table{Head: head}
	rowOf := map[string]int{}
	for i, column := range columns {
		for _, f := range column {
			if _, isKnown := rowOf[f.name.Text]; !isKnown {
				rowOf[f.name.Text] = len(t.Rows)
				t.Rows = append(t.Rows, append([]document.Cell{f.name}, slices.Repeat(document.Cells(document.NoValue), len(columns))...))
			}
			t.Rows[rowOf[f.name.Text]][1+i] = f.value
		}
	}
	return t
}

// valueAt formats the value at a path, or returns document.NoValue.
func valueAt(r *result.Result, path string) string {
	if x, isKnown, _ := r.Lookup(path); isKnown {
		return result.ValueText(path, x)
	}
	return document.NoValue
}

// ifKnown formats a value, or returns "" for nil.
func ifKnown(x *float64, text func(float64) string) string { return words.Or("", x, text) }

// ifPositive formats a count, or returns "" for 0.
func ifPositive(n int64) string {
	if n <= 0 {
		return ""
	}
	return format.Count(n)
}

func optionalCount(n *int64) string {
	if n == nil {
		return result.NotMeasured
	}
	return format.Count(*n)
}

// notMeasuredHint names what a table leaves out, or returns "" without names.
func notMeasuredHint(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return "Not measured: " + strings.Join(names, "; ") + "."
}

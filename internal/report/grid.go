package report

import "slices"

// grid is a table; parts.html has its template.
type grid struct {
	Head []string
	Rows [][]cell // the first cell names its row
}

type cell struct {
	Text  string
	Code  string // shown below the text, such as the expression of a threshold
	Class string // good, bad, warn, or prose for a text that may wrap
	Links []link // links shown after the text
}

type link struct{ Text, Href string }

func cells(texts ...string) []cell {
	out := make([]cell, len(texts))
	for i, text := range texts {
		out[i].Text = text
	}
	return out
}

// withoutColumnsOf removes the columns in which every cell has the text, and returns g.
func (g *grid) withoutColumnsOf(text string) *grid {
	for i := len(g.Head) - 1; i > 0; i-- {
		if slices.ContainsFunc(g.Rows, func(row []cell) bool { return row[i].Text != text }) {
			continue
		}
		g.Head = slices.Delete(g.Head, i, i+1)
		for r := range g.Rows {
			g.Rows[r] = slices.Delete(g.Rows[r], i, i+1)
		}
	}
	return g
}

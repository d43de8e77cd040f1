package report

import (
	"slices"

	"spillway/internal/result"
)

// partsView is the section of a page on the message classes, or on the work queues.
type partsView struct {
	Head  []string
	Rows  []row
	Waits []string
}

// partsOf returns nil without rows.
func partsOf(rows [][]string, waits []string) *partsView {
	if rows == nil {
		return nil
	}
	v := &partsView{Head: rows[0], Waits: waits}
	for _, cells := range rows[1:] {
		v.Rows = append(v.Rows, row{Name: cells[0], Cells: cells[1:]})
	}
	return v
}

// classColours are those of the classes' lines, solid and then dashed. Further lines start hidden.
var classColours = []string{"blue", "orange", "teal", "purple", "sky"}

// withClassLines gives each chart a line for each class, of the figure that its first line has for all messages.
// The chart's other lines then start hidden, and lend their colours.
func withClassLines(charts []timeChart, s *result.Series) []timeChart {
	for i := range charts {
		c := &charts[i]
		total := c.Series[0]
		var lines []line
		for _, name := range s.Names {
			if class, column := result.SplitClass(name); class != "" && column == total.column {
				n := len(lines)
				lines = append(lines, line{
					Label: class, Colour: classColours[n%len(classColours)], Dash: n >= len(classColours), Hidden: n >= 2*len(classColours), column: name,
				})
			}
		}
		if len(lines) == 0 {
			continue
		}
		for k := range c.Series {
			c.Series[k].Colour = "grey"
			c.Series[k].Dash = k > 0
			c.Series[k].Hidden = k > 0
		}
		c.Series = slices.Insert(c.Series, 1, lines...)
	}
	return charts
}

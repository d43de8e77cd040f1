package report

import (
	"slices"
	"strings"

	"spillway/internal/report/table"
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

// markdownParts writes the tables of a run's classes and queues, and why they waited, collapsed.
func markdownParts(b *strings.Builder, r *result.Result) {
	for _, rows := range [][][]string{table.Classes(r, false), table.Queues(r)} {
		if rows == nil {
			continue
		}

		rows[0][0] += " in " + r.Run.ID
		b.WriteString("\n" + markdownRow(rows[0]...) + "|---|" + strings.Repeat("--:|", len(rows[0])-1) + "\n")
		for _, cells := range rows[1:] {
			b.WriteString(markdownRow(cells...))
		}
	}

	waits := slices.Concat(table.ClassWaits(r), table.QueueWaits(r))
	if len(waits) == 0 {
		return
	}
	b.WriteString("\n<details><summary>Why they waited</summary>\n\n")
	for _, text := range waits {
		b.WriteString("- " + escapeMarkdown(text) + "\n")
	}
	b.WriteString("\n</details>\n")
}

// partLines returns a line for each class or queue that has the column. split is result.SplitClass or
// result.SplitQueue. The lines get their order and style from rankLines.
func partLines(s *result.Series, split func(string) (name, path string), column string) (lines []line) {
	for _, name := range s.Names {
		if part, path := split(name); part != "" && path == column {
			lines = append(lines, line{Label: part, Colour: "grey", column: name, part: strings.TrimSuffix(name, column)})
		}
	}
	return lines
}

// withClassLines gives each chart a line for each class, of the figure that its first line has for all messages.
// The chart's other lines then start hidden, and lend their colours.
func withClassLines(charts []timeChart, s *result.Series) []timeChart {
	for i := range charts {
		c := &charts[i]
		lines := partLines(s, result.SplitClass, c.Series[0].column)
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

// queueCharts returns the charts of the items of topology.queues.
func queueCharts(s *result.Series) []timeChart {
	linesOf := func(column string) []line { return partLines(s, result.SplitQueue, column) }
	return []timeChart{
		{chart: chart{Title: result.OldestAgeName + " by queue", Unit: "s", YTitle: "age (s)", Series: linesOf("oldest_unsettled_seconds")}},
		{chart: chart{Title: "Depth by queue", Unit: "ready messages", Series: linesOf("ready")}},
	}
}

// partColours are those of the ten worst classes or queues, solid and then dashed. Further lines start hidden.
var partColours = []string{"blue", "orange", "teal", "purple", "sky"}

// rankLines sorts the lines of classes or of queues, and gives each the same style in every chart.
func rankLines(charts []chart, worstFirst []string, pathOf func(name, path string) string) {
	for _, c := range charts {
		next := slices.IndexFunc(c.Series, func(l line) bool { return l.part != "" })
		for rank, name := range worstFirst {
			i := slices.IndexFunc(c.Series, func(l line) bool { return l.part == pathOf(name, "") })
			if i < 0 {
				continue
			}

			c.Series[i].Colour = partColours[rank%len(partColours)]
			c.Series[i].Dash = rank >= len(partColours)
			c.Series[i].Hidden = rank >= 2*len(partColours)

			columns := c.Data[1:] // the first has the times
			c.Series[i], c.Series[next] = c.Series[next], c.Series[i]
			columns[i], columns[next] = columns[next], columns[i]
			next++
		}
	}
}

package rundoc

import (
	"slices"
	"strings"

	"spillway/internal/result"
)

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

package report

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/drill"
	"spillway/internal/input/textfile"
	"spillway/internal/report/table"
	"spillway/internal/result"
)

// drillCounts are the keys of "messages" in result.json that have a column.
var drillCounts = []string{"offered", "applied", "parked", "lost", "duplicate_effects", "missing_effects"}

// DrillsCSV writes one line per drill. A count that was not measured is an empty cell.
func DrillsCSV(w io.Writer, a *drill.Answer) error {
	lines := [][]string{slices.Concat([]string{"drill", "status", "summary", "not_checked", "run_id", "attempts", "seconds"}, drillCounts)}
	for _, o := range withTitles(a).Drills {
		line := []string{
			table.OneLine(o.Name), string(o.Status), table.OneLine(o.Line()), table.OneLine(strings.Join(o.Checks.Unchecked(), ", ")),
			table.OneLine(o.RunID), strconv.Itoa(o.Attempts), strconv.FormatFloat(o.Seconds, 'f', 1, 64),
		}
		lines = append(lines, append(line, measuredCounts(&o)...))
	}
	return textfile.NewTableWriter(w).WriteAll(lines)
}

func measuredCounts(o *drill.Result) []string {
	counts := make([]string, len(drillCounts))
	if o.Messages == nil {
		return counts
	}
	flattenJSON((&result.Result{Messages: *o.Messages, NotMeasured: o.NotMeasured}).MessagesJSON(), func(key string, value any) {
		if i := slices.Index(drillCounts, key); i >= 0 {
			counts[i] = fmt.Sprint(value)
		}
	})
	return counts
}

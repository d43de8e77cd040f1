package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/drill"
	"spillway/internal/input/textfile"
	"spillway/internal/report/drilldoc"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

// drillCounts are the keys of "messages" in result.json that have a column.
var drillCounts = []string{"offered", "applied", "parked", "lost", "duplicate_effects", "missing_effects"}

// DrillsCSV writes one line per drill. A count that was not measured is an empty cell.
func DrillsCSV(w io.Writer, a *drill.Answer) error {
	lines := [][]string{slices.Concat([]string{"drill", "status", "summary", "not_checked", "run_id", "attempts", "seconds"}, drillCounts)}
	for _, o := range a.Drills {
		summary := o.Line()
		if a.BuiltIn {
			summary = cmp.Or(summary, drilldoc.Evidence(&o))
		}

		line := []string{
			oneLine(o.Name), string(o.Status), oneLine(summary), oneLine(strings.Join(o.Checks.Unchecked(), ", ")),
			oneLine(o.RunID), strconv.Itoa(o.Attempts), strconv.FormatFloat(o.Seconds, 'f', 1, 64),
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
	words.FlattenJSON(result.MessagesJSON((&result.Result{Messages: *o.Messages, NotMeasured: o.NotMeasured})), func(key string, value any) {
		if i := slices.Index(drillCounts, key); i >= 0 {
			counts[i] = fmt.Sprint(value)
		}
	})
	return counts
}

// oneLine puts a server's text on one line, and removes terminal control characters.
func oneLine(text string) string { return result.Plain(strings.ReplaceAll(text, "\n", " ")) }

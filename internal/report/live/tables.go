package live

import (
	"cmp"
	"slices"

	"spillway/internal/report"
	"spillway/internal/report/table"
	"spillway/internal/result"
)

// tables are the thresholds, classes and queues of a run. Each starts with its header, and is null without rows.
type tables struct {
	Thresholds [][]string `json:"thresholds"`
	Classes    [][]string `json:"classes"`
	Queues     [][]string `json:"queues"`

	Missed       int      `json:"missed"`        // the number of thresholds that are missed; their rows are first
	WorstClasses []string `json:"worst_classes"` // all of them, worst first, for the charts
	WorstQueues  []string `json:"worst_queues"`
}

// tablesOf returns the tables of an interim or a final result.
func tablesOf(r *result.Result) *tables {
	t := &tables{
		Classes: table.Classes(r, false), Queues: table.Queues(r),
		WorstClasses: r.ClassesWorstFirst(), WorstQueues: r.QueuesWorstFirst(),
	}
	if len(r.Thresholds) == 0 {
		return t
	}

	var missed, others [][]string
	for _, outcome := range r.Thresholds {
		row := thresholdRow(outcome, r.Verdict)
		if !outcome.IsMissed() {
			others = append(others, row)
		} else {
			missed = append(missed, row)
		}
	}
	t.Thresholds = slices.Concat([][]string{{"Threshold", "outcome", "observed"}}, missed, others)
	t.Missed = len(missed)
	return t
}

func thresholdRow(t result.ThresholdOutcome, verdict result.Verdict) []string {
	name := report.ThresholdName(t.Expression)
	isInterim := verdict == "" || (verdict == result.Interrupted && t.OK) // the rest of the load might have missed it
	switch {
	case !isInterim:
		return []string{name, t.Status(), cmp.Or(t.Text(), result.NotMeasured)}
	case t.Undecided:
		return []string{name, "not known yet", "-"}
	default:
		return []string{name, t.Status() + " so far", t.Text()}
	}
}

package live

import (
	"cmp"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/report/document"
	"spillway/internal/report/rundoc"
	"spillway/internal/report/words"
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
		Classes: textsOf(rundoc.ClassesTable(r)), Queues: textsOf(rundoc.QueuesTable(r)),
		WorstClasses: rundoc.ClassesWorstFirst(r), WorstQueues: rundoc.QueuesWorstFirst(r),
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
	name := words.Threshold(t.Expression)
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

// textsOf returns the header and the rows of a table, or nil without rows.
func textsOf(t document.Table) [][]string {
	if len(t.Rows) == 0 {
		return nil
	}

	rows := [][]string{t.Head}
	for _, cells := range t.Rows {
		var row []string
		for _, cell := range cells {
			row = append(row, cell.Text)
		}
		rows = append(rows, row)
	}
	return rows
}

// Lead is what the page says of a finished run. Its texts are untrusted.
type Lead struct {
	Headline string     `json:"headline"`
	Notes    [][]string `json:"notes"` // each is a label and a text
}

func leadOf(r *result.Result) Lead {
	lead := Lead{Headline: rundoc.Headline(r)}
	for _, note := range rundoc.Notes(r) {
		lead.Notes = append(lead.Notes, []string{note.Label, result.Capitalised(format.Clauses(note.Texts...))})
	}
	return lead
}

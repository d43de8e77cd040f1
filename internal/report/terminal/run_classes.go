package terminal

import (
	"slices"

	"spillway/internal/report/table"
	"spillway/internal/result"
)

// classFields returns a row for each message class, and says why the first ones that were delayed have waited.
func classFields(r *result.Result) []Field {
	rows := table.Classes(r, true)
	if rows == nil {
		return nil
	}

	worst := r.ClassesWorstFirst()[0]
	worstRow := 1 + slices.IndexFunc(rows[1:], func(row []string) bool { return row[0] == worst })
	fields := []Field{{Table: alignTable(rows), Lines: minTableRows + 2, keptRows: 1 + worstRow}}

	delayed := r.DelayedClasses()
	for i, name := range delayed[:min(len(delayed), maxListed)] {
		why := r.Classes[name].Bottleneck
		field := Field{Text: why.Evidence}
		if i == 0 {
			field.Label = "Waits"
			field.Lines = 4
			field.Whole = len(why.Faults) == 0 // the field Fault says more
		}
		fields = append(fields, field)
	}
	return fields
}

// queueFields returns a row for each item of topology.queues.
func queueFields(r *result.Result) []Field {
	rows := table.Queues(r)
	if rows == nil {
		return nil
	}
	return []Field{{Table: alignTable(rows), Lines: minTableRows}}
}

// writeQueues prints the figures of each item of topology.queues, and why it waited.
func (s *summary) writeQueues() {
	if rows := table.Queues(s.r); rows != nil {
		s.table(rows)
	}
	for _, text := range table.QueueWaits(s.r) {
		s.printf("  %s\n", result.Plain(text))
	}
}

// writeClasses prints every figure of each class, and why it waited.
func (s *summary) writeClasses() {
	rows := table.Classes(s.r, false)
	if rows == nil {
		return
	}
	s.table(rows)
	for _, text := range table.ClassWaits(s.r) {
		s.printf("  %s\n", result.Plain(text))
	}
}

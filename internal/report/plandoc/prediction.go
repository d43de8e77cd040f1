package plandoc

import (
	"cmp"
	"slices"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/report/document"
	"spillway/internal/result"
)

// Prediction returns the document of plan --predict: what a run of a profile would measure.
func Prediction(p *plan.Prediction, _ document.Folder) *document.Document {
	d := &document.Document{Verdict: "PREDICTED", Tone: document.Warn, Headline: p.Headline}

	opening := d.Section("")
	for _, row := range predictedRows(p) {
		opening.Note(document.Important, row[0], row[1])
	}
	opening.Note(document.Important, "Ignored", p.Ignored...)
	if len(p.Timeline) > 1 {
		curves := []curve{plannedCurve("", p.Timeline)}
		opening.Add(timelineOf(p.Timeline, []document.Panel{agePanel("", curves), backlogPanel(curves)}))
	}

	table := document.Table{Head: []string{"path in result.json", "predicted", "uncertain"}}
	for _, m := range p.Measures {
		table.Rows = append(table.Rows, append(document.Cells(m.Path, m.Text()), document.Prose(m.Unsure)))
	}
	d.Section("All figures").Add(table.WithoutEmptyColumns())
	return d
}

// predictedRows returns the main figures of a prediction as labels and texts, the four measures first.
func predictedRows(p *plan.Prediction) [][]string {
	var caveats []string
	figure := func(before, path, after string) string {
		m, has := p.Measure(path)
		if !has {
			return ""
		}
		if from, to := m.Range(); from == to && m.Unsure != "" && !slices.Contains(caveats, m.Unsure) { // a range says so itself
			caveats = append(caveats, m.Unsure)
		}
		return before + m.Text() + after
	}
	unlessZero := func(before, path, after string) string {
		if m, _ := p.Measure(path); m.Value == 0 {
			return ""
		}
		return figure(before, path, after)
	}
	storm := result.Joined("; ", figure("peak ", result.StormPath, " returns/s"), figure("", "retry_storm.amplification", " deliveries per message"))
	recovery := figure("", model.RecoveryPath, " after the fault")
	if storm != "" {
		recovery = cmp.Or(recovery, "none while the load lasts")
	}
	rows := [][]string{
		{"Oldest age", figure("maximum ", model.OldestPath, "")},
		{"Confirms", "p50 " + result.DurationText(p.ConfirmSeconds) + ", from the runs; not simulated"},
		{"Retry storm", cmp.Or(storm, figure("no outage; ", "messages.retries_scheduled", " retries"))},
		{"Throughput", figure("", "rates.applied_per_second", " msg/s")},
		{"Messages", result.Joined(", ", figure("", "messages.offered", " offered"), figure("", "messages.applied", " applied"),
			unlessZero("", "messages.refused", " refused"), figure("", model.ParkedPath, " parked"), unlessZero("", "messages.queued_at_end", " still queued"))},
		{"Latency", result.Joined(", ", figure("p50 ", "latency_seconds.sojourn.p50", ""), figure("p99 ", "latency_seconds.sojourn.p99", ""))},
		{"Recovery", recovery},
		{"Backlog", figure("drained in ", model.DrainPath, "")},
		{"Breaker", unlessZero("open for ", "signals.breaker_open_seconds", "")},
	}
	rows = append(rows, []string{"Uncertain", result.Joined("; ", caveats...)})
	return slices.DeleteFunc(rows, func(row []string) bool { return row[1] == "" })
}

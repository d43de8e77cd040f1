package rundoc

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/report/document"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// sideBySideDocument compares several runs with the first.
func sideBySideDocument(runs []*Run, charts *chartSet) *document.Document {
	d := &document.Document{Command: "report", Headline: fmt.Sprintf("%d runs side by side", len(runs))}
	var results []*result.Result
	for _, run := range runs {
		results = append(results, run.Result)
	}

	opening := d.Section("")
	for _, r := range results {
		text := r.Run.ID + ", " + nameOf(r) + ": " + Headline(r)
		opening.Add(document.Note{Importance: document.Essential, Label: r.Verdict.Word(), Texts: []string{text}, Tone: ToneOf(r.Verdict)})
	}
	opening.Add(metricsTable(results), charts.mainPlaces())

	d.Section("Settings that differ").Add(differences(columnPerRun("setting", results, settingsWithDefaults)))
	d.Section("Servers and machines that differ").Add(differences(columnPerRun("part", results, environmentOf)))
	d.Section("Latency").Add(charts.curvesPlace())
	d.Section("Where the time went").Add(
		columnPerRun("stage, mean (share)", results, stageFacts),
		columnPerRun("utilization", results, utilizationFacts),
		columnPerRun("database wait event, mean sessions", results, waitFacts),
	)

	for _, run := range runs {
		r := run.Result
		s := d.Section("Run " + r.Run.ID)
		s.Note(document.Detail, "Settings", describe.RunSettings(r).Text)
		addOpening(s, run)
		addClasses(s, r)
		addQueues(s, r)
		s.Note(document.Detail, "Stages", stagesText(r))
		s.Add(stagesBar(r), diagram("flow", flowOf(r)))
	}
	return d
}

// metricsTable has the metrics that some run has, each run's difference from the first, and names the other metrics.
func metricsTable(results []*result.Result) document.Table {
	t := document.Table{Importance: document.Essential, Head: []string{"", results[0].Run.ID}}
	for _, r := range results[1:] {
		t.Head = append(t.Head, r.Run.ID, "difference")
	}

	var missing []string
	hasService := slices.ContainsFunc(results, func(r *result.Result) bool { return r.Service != nil })
	for _, m := range metricsOf(results...) {
		if strings.HasPrefix(m.Path, "service.") && !hasService {
			continue
		}
		if !slices.ContainsFunc(results, func(r *result.Result) bool { return m.text(r) != document.NoValue }) {
			missing = append(missing, m.Name)
			continue
		}

		row := []document.Cell{defined(m.Name, m.Definition), {Text: m.text(results[0])}}
		for _, r := range results[1:] {
			row = append(row, document.Cells(m.text(r), m.difference(results[0], r))...)
		}
		t.Rows = append(t.Rows, row)
	}

	t.Hint = result.Joined(" ", "Each run is compared with the first. A difference has no confidence interval: a few percent may be noise.", notMeasuredHint(missing))
	return t
}

func columnPerRun(title string, results []*result.Result, factsOf func(*result.Result) facts) document.Table {
	head := []string{title}
	var columns []facts
	for _, r := range results {
		head = append(head, r.Run.ID)
		columns = append(columns, factsOf(r))
	}
	return tableOfColumns(head, columns...)
}

// differences returns the rows of a table in which not all runs have the same value.
func differences(t document.Table) document.Table {
	t.Importance = document.Important
	t.Rows = slices.DeleteFunc(t.Rows, func(row []document.Cell) bool {
		return !slices.ContainsFunc(row[1:], func(c document.Cell) bool { return c.Text != row[1].Text })
	})
	return t
}

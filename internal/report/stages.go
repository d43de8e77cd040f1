package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/report/table"
	"spillway/internal/result"
)

// bottleneckView is the box that names the bottleneck.
type bottleneckView struct {
	Name       string
	Where      string // such as " at 400 msg/s"
	Text       string // evidence and advice
	Try        string // the advice as --set flags; "" if no profile key helps
	Identified bool
}

func bottleneckOf(b *result.Bottleneck) *bottleneckView {
	if b == nil {
		return &bottleneckView{Name: "unknown", Text: noStagesText}
	}
	return &bottleneckView{
		Name:       b.Label(),
		Text:       strings.TrimSpace(b.Evidence + " " + b.Advice),
		Try:        table.SetFlags(b.Set),
		Identified: b.Identified(),
	}
}

const noStagesText = "This result has no stages: its run did not time them, or was aborted. Run the profile again to get them."

// stagesView is the latency breakdown of a run.
type stagesView struct {
	Sentence    string
	Stages      []stageRow
	Utilization []gauge
	Waits       []row    // wait events of the database
	NoWaits     string   // why Waits is empty
	Unknown     []string // notes on why some gauges were not measured
}

// stageRow is one segment of the stacked bar, and one row of the table below it.
type stageRow struct {
	Key, Title, Mean, Share string
	Percent                 float64 // share of the total; a stage with 0 has no segment
}

// gauge is one measure of utilization.
type gauge struct {
	Name, Value string
	IsRatio     bool // the value is a ratio, so Percent is set
	Percent     float64
}

// stagesOf builds the latency breakdown. It returns nil for a result that has neither stages nor
// utilization.
func stagesOf(r *result.Result) *stagesView {
	if r.Stages == nil && r.Utilization == nil {
		return nil
	}
	v := &stagesView{Sentence: "The stages were not measured: no message of the measured load is known to have been processed.", NoWaits: result.NotMeasured}
	if s := r.Stages; s != nil && s.Total != nil {
		v.Sentence = fmt.Sprintf("A message took %s from due to done, on average over %s processed messages.",
			result.DurationText(*s.Total), format.Count(s.Messages))
		v.Stages = stageRows(s)
	}
	u := r.Utilization
	if u == nil {
		return v
	}
	v.Utilization = utilizationGauges(u)
	v.Unknown = u.Unknown
	if u.DatabaseWaits != nil {
		v.NoWaits = "no session was active in any sample"
	}
	for _, w := range u.DatabaseWaits {
		v.Waits = append(v.Waits, row{Name: strings.TrimSuffix(w.Type+": "+w.Event, ": "), Cells: []string{result.NumberText(w.Sessions)}})
	}
	return v
}

// stageRows returns the stages that were measured. The time of the others is part of the last.
func stageRows(s *result.Stages) []stageRow {
	var rows []stageRow
	for _, stage := range s.List() {
		if stage.Seconds == nil {
			continue
		}
		r := stageRow{Key: stage.Key, Title: stage.Title, Mean: result.DurationText(*stage.Seconds)}
		if s.Total != nil && *s.Total > 0 {
			share := *stage.Seconds / *s.Total
			r.Share = format.Share(share)
			r.Percent = percentOf(share)
		}
		rows = append(rows, r)
	}
	return rows
}

// utilizationGauges returns the measures of utilization that the run has.
func utilizationGauges(u *result.Utilization) []gauge {
	ratio := func(name string, x *float64) gauge {
		if x == nil {
			return gauge{Name: name, Value: result.NotMeasured}
		}
		return gauge{Name: name, Value: format.Share(*x), IsRatio: true, Percent: percentOf(*x)}
	}
	optionalText := func(x *float64, text func(float64) string) string {
		if x == nil {
			return result.NotMeasured
		}
		return text(*x)
	}
	return slices.DeleteFunc([]gauge{
		ratio("handlers busy", u.Handlers),
		ratio("busy time waiting for a connection", u.PoolWait),
		ratio("busy time in the database", u.Database),
		ratio("busy time in failed attempts", u.Retries),
		ratio("handlers held by a limit or the breaker", u.Admission),
		ratio("prefetch window in use", u.Prefetch),
		ratio("connection pool in use", u.Pool),
		ratio("confirm window in use", u.ConfirmWindow),
		ratio("outbox relay busy", u.Relay),
		ratio("publishers blocked by the broker", u.BrokerBlocked),
		ratio("broker in flow control", u.BrokerFlow),
		{Name: "messages ready, mean", Value: optionalNumber(u.ReadyMean)},
		{Name: "database round trip, median", Value: optionalText(u.DatabaseRoundTripSeconds, result.DurationText)},
		{Name: "broker's CPU cores", Value: optionalNumber(u.BrokerCPUCores)},
		{Name: "broker's CPU time per message", Value: optionalText(u.BrokerCPUSecondsPerMessage, result.DurationText)},
		{Name: "broker's resident size, peak", Value: optionalText(u.BrokerResidentPeakBytes, result.BytesText)},
		{Name: "database's CPU cores", Value: optionalNumber(u.DatabaseCPUCores)},
	}, func(g gauge) bool { return g.Value == result.NotMeasured })
}

// percentOf converts a share from 0 to 1 into a percentage for a position or length in a page. It
// clamps the share, and rounds to two decimals.
func percentOf(share float64) float64 { return math.Round(10000*max(0, min(1, share))) / 100 }

// markdownStages writes the stages, utilization and wait events, with a column for each run.
func markdownStages(b *strings.Builder, runs []*Run) {
	var stages, utilization, waits sparseTable
	for i, r := range runs {
		v := stagesOf(r.Result)
		if v == nil {
			b.WriteString("\n" + escapeMarkdown(r.Result.Run.ID) + ": " + noStagesText + "\n")
			continue
		}
		for _, s := range v.Stages {
			stages.set(s.Title, i, s.markdownCell())
		}
		for _, g := range v.Utilization {
			utilization.set(g.Name, i, g.Value)
		}
		for _, w := range v.Waits {
			waits.set(w.Name, i, w.Cells[0])
		}
	}
	if len(stages)+len(utilization) == 0 {
		return
	}
	notMeasured := func(*result.Result) string { return result.NotMeasured }
	b.WriteString("\n<details><summary>Where the time went</summary>\n")
	stages.writeMarkdown(b, "stage, mean", runs, notMeasured)
	utilization.writeMarkdown(b, "utilization", runs, notMeasured)
	waits.writeMarkdown(b, "database wait event, mean sessions", runs, func(r *result.Result) string {
		if r.Utilization == nil || r.Utilization.DatabaseWaits == nil {
			return result.NotMeasured
		}
		return "0"
	})
	b.WriteString("\n</details>\n")
}

// markdownCell returns the stage's mean duration, its share of the total and a bar of up to 20 blocks.
func (s stageRow) markdownCell() string {
	if s.Share == "" {
		return s.Mean
	}
	return strings.TrimSpace(fmt.Sprintf("%s (%s) %s", s.Mean, s.Share, strings.Repeat("█", int(math.Round(s.Percent/5)))))
}

// sparseTable is a table with a column for each run, in which cells may be missing. Its rows are in the
// order in which they were first set.
type sparseTable []sparseRow

type sparseRow struct {
	name  string
	cells map[int]string
}

func (c *sparseTable) set(name string, column int, text string) {
	i := slices.IndexFunc(*c, func(r sparseRow) bool { return r.name == name })
	if i < 0 {
		i = len(*c)
		*c = append(*c, sparseRow{name, map[int]string{}})
	}
	(*c)[i].cells[column] = text
}

// writeMarkdown writes the table, if it has rows. missing gives the text of a cell that was not set.
func (c sparseTable) writeMarkdown(b *strings.Builder, title string, runs []*Run, missing func(*result.Result) string) {
	if len(c) == 0 {
		return
	}
	head := []string{title}
	for _, r := range runs {
		head = append(head, r.Result.Run.ID)
	}
	b.WriteString("\n" + markdownRow(head...) + "|" + strings.Repeat("---|", len(head)) + "\n")
	for _, row := range c {
		cells := []string{row.name}
		for i, r := range runs {
			cells = append(cells, cmp.Or(row.cells[i], missing(r.Result)))
		}
		b.WriteString(markdownRow(cells...))
	}
}

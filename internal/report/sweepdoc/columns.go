package sweepdoc

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/sweep"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/report/document"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

const recoveryPath = model.RecoveryPath

// column is a figure of every cell.
type column struct {
	path  string // in result.json
	title string
	short string // for the head of a table
	limit profile.Threshold
	cells []figure

	format func(float64) string

	decides      bool // it has ranked the cells, or has a limit
	isCost       bool
	isThroughput bool
}

// figure is the median of a cell's valid runs.
type figure struct {
	document.Cell

	value      *float64 // as it was measured
	status     string   // of the column's limit; "" without one
	statusTone document.Tone
}

// shortTitles is read-only. A terminal breaks each at its line feed.
var shortTitles = map[string]string{
	result.OldestAgeName: "oldest\nage", result.ConfirmLatencyName: "confirm\np99", result.RetryStormName: "retry\nstorm/s",
	result.InboxThroughputName: "inbox\nmsg/s", result.BrokerResident.Name: "broker\nresident", result.BrokerCPU.Name: "broker\nCPU/msg",
	result.SubscriberRateName: "subscribers\nmsg/s", result.SubscriberLatencyName: "subscribers\np99",
}

func newColumn(r *sweep.Report, path string, value func(cell int) *float64, text func(float64) string) column {
	c := column{path: path, title: result.NameOf(path), short: words.ClassColumnName(path), format: text}
	for cell := range r.Rows {
		c.cells = append(c.cells, figure{Text: words.OrDash(value(cell), text), value: value(cell)})
	}
	return c
}

// metricColumns returns each figure once, those that decide first. It returns none if no run is valid.
func metricColumns(r *sweep.Report) (columns []column) {
	if len(r.Objectives) == 0 {
		return nil
	}

	add := func(c column) {
		if !slices.ContainsFunc(columns, func(other column) bool { return other.path == c.path }) {
			columns = append(columns, c)
		}
	}
	for k := range r.Scored() {
		add(objectiveColumn(r, k))
	}
	for _, c := range retryColumns(r) {
		add(c)
	}
	for k := range r.Measures {
		add(measureColumn(r, k))
	}

	for _, m := range r.Limited {
		add(newColumn(r, m.Path, func(cell int) *float64 { return m.Medians[cell] }, sweep.Objective{Path: m.Path}.Text))
		columns[slices.IndexFunc(columns, func(c column) bool { return c.path == m.Path })].judge(r, m)
	}

	deciding := slices.DeleteFunc(slices.Clone(columns), func(c column) bool { return !c.decides })
	return append(deciding, slices.DeleteFunc(columns, func(c column) bool { return c.decides })...)
}

// farBehind is the factor by which a cell is worse than the best, from which its figure has a warning's colour.
const farBehind = 1.5

func objectiveColumn(r *sweep.Report, k int) column {
	o := r.Objectives[k]
	c := newColumn(r, o.Path, func(cell int) *float64 { return r.Rows[cell].Medians[k] }, o.Text)
	c.title = o.Title()
	if i := r.MeasureOf(k); i >= 0 {
		c = measureColumn(r, i)
	}
	c.decides = r.Ranks(k)
	c.isCost = !c.decides
	c.isThroughput = o.Metric().HigherIsBetter()
	if c.isThroughput && r.MeasureOf(k) < 0 {
		c.short = "throughput\nmsg/s"
	}

	for cell, row := range r.Rows {
		switch {
		case !row.Eligible:
		case o.WithinTolerance(row.Regrets[k]):
			c.cells[cell].Tone = document.Good
		case row.Regrets[k] >= farBehind:
			c.cells[cell].Tone = document.Warn
		}
		if o.Path == sweep.SojournPath && row.LatencyOfAll != nil {
			c.cells[cell].Text = row.LatencyOfAll.Text()
			c.cells[cell].value = row.LatencyOfAll.AtMost
		}
	}

	if o.Path == sweep.SojournPath {
		c.short = "latency\np99"
	}
	return c
}

func measureColumn(r *sweep.Report, k int) column {
	m := r.Measures[k]
	text := result.DurationText
	unit := ""
	if m.Unit == result.BrokerResident.Unit {
		text = result.BytesText
	} else if m.Unit != "" {
		text = result.NumberText
		unit = " (/s)"
	}

	c := newColumn(r, m.Path, func(cell int) *float64 { return r.Rows[cell].Measures[k] }, text)
	c.title += unit
	c.short = cmp.Or(shortTitles[m.Name], c.title)
	if m.Name == result.OldestAgeName {
		c.addProduction(r, func(p *result.Production) *float64 { return p.OldestAge }, text)
	}
	return c
}

// retryColumns returns the recovery time and the parked messages, after a fault or with retries.
func retryColumns(r *sweep.Report) []column {
	if r.Rows[0].Retries == nil {
		return nil
	}

	recovery := newColumn(r, recoveryPath, func(cell int) *float64 { return r.Rows[cell].Retries.Recovery }, result.DurationText)
	recovery.short = "recovery"
	recovery.addProduction(r, func(p *result.Production) *float64 { return p.Recovery }, result.DurationText)
	for cell, row := range r.Rows {
		if row.Retries.NotRecovered {
			recovery.cells[cell].Cell = document.Cell{Text: "not recovered", Tone: document.Bad}
		}
		recovery.decides = recovery.decides || row.Retries.NotRecovered || row.Retries.Recovery != nil
	}

	parked := newColumn(r, model.ParkedPath, func(cell int) *float64 { return r.Rows[cell].Retries.Parked }, result.NumberText)
	parked.short = "parked"
	parked.addProduction(r, func(p *result.Production) *float64 { return p.Parked }, result.NumberText)
	return []column{recovery, parked}
}

// addProduction puts the production values in parentheses. If one cell has such a value, every cell gets at least a bound,
// since a bare time would look shorter.
func (c *column) addProduction(r *sweep.Report, production func(*result.Production) *float64, text func(float64) string) {
	valueOf := func(row sweep.Row) *float64 {
		if row.Retries == nil || row.Retries.Production == nil {
			return nil
		}
		return production(row.Retries.Production)
	}
	if !slices.ContainsFunc(r.Rows, func(row sweep.Row) bool { return valueOf(row) != nil }) {
		return
	}

	for cell, row := range r.Rows {
		f := &c.cells[cell]
		switch scale := result.OrZero(row.Retries.Scale); {
		case result.OrZero(f.value) == 0:
		case valueOf(row) != nil:
			f.Text += " (" + text(*valueOf(row)) + ")"
		case scale > 0 && profile.IsTime(c.path):
			f.Text += " (≤ " + text(*f.value/scale) + ")"
		default:
			f.Text += " (unknown)"
		}
	}
}

// judge gives a column its limit, and each cell its outcome.
func (c *column) judge(r *sweep.Report, m sweep.LimitedMetric) {
	c.limit = parsedLimit(m.Threshold)
	c.decides = true
	c.isCost = false

	for cell := range c.cells {
		outcome := sweep.LimitOutcome{Worst: result.Judge(c.limit, result.Exactly(m.Medians[cell]))}
		if m.Outcomes != nil {
			outcome = m.Outcomes[cell]
		}

		f := &c.cells[cell]
		f.setStatus(outcome.Worst)
		if runs := r.Rows[cell].Runs; outcome.Unmet > 0 && outcome.Unmet < runs {
			f.status += fmt.Sprintf(" in %d of %d runs", outcome.Unmet, runs)
		}

		isOnlyOfHandled := r.Rows[cell].LatencyOfAll != nil && c.path != sweep.SojournPath
		if worst := outcome.Worst; worst.Word != "" || (isOnlyOfHandled && (worst.Never || worst.AtLeast != nil)) {
			f.Text = worst.Text()
		}
	}
}

func (f *figure) isUnmet() bool { return f.status != "" && f.statusTone != document.Good }

func (f *figure) setStatus(o result.ThresholdOutcome) {
	f.status = o.Status()
	f.statusTone = words.ToneOf(o)
	if o.IsMissed() {
		f.Tone = document.Bad
	}
}

// givenUpColumn is the objective that every sweep implies.
func givenUpColumn(r *sweep.Report) column {
	c := column{title: "Messages lost or parked", limit: parsedLimit(model.ParkedPath + "==0"), decides: true}
	for _, row := range r.Rows {
		f := figure{Text: "unknown"}
		if row.GivenUp != nil {
			f.Text = format.Count(*row.GivenUp)
		}

		f.setStatus(result.ThresholdOutcome{OK: row.GivenUp != nil && !row.GaveUp(), Undecided: row.GivenUp == nil})
		if row.Outvoted {
			f.status += ", but for one noisy run"
		}
		c.cells = append(c.cells, f)
	}
	return c
}

// settingColumns returns a column for each varied key, and then for each adjusted one. Their short titles are the last
// words of the keys, unless two of those are the same.
func settingColumns(r *sweep.Report) (columns []column) {
	add := func(key string, value func(cell int) string) {
		c := column{title: keyName(r, key), short: key[strings.LastIndex(key, ".")+1:]}
		for cell := range r.Rows {
			c.cells = append(c.cells, figure{Text: value(cell)})
		}
		columns = append(columns, c)
	}
	for i, axis := range r.Axes {
		add(axis.Key, func(cell int) string { return axis.Values[r.Rows[cell].Cell[i]] })
	}
	for _, adjusted := range r.Adjusted {
		add(adjusted.Key, func(cell int) string { return adjusted.Values[cell] })
	}

	count := map[string]int{}
	for _, c := range columns {
		count[c.short]++
	}
	for i, c := range columns {
		if count[c.short] > 1 {
			columns[i].short = c.title
		}
	}
	return columns
}

func (c *column) isAlike() bool {
	return !slices.ContainsFunc(c.cells, func(f figure) bool { return f.Text != c.cells[0].Text })
}

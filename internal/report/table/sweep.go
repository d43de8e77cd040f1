package table

import (
	"slices"
	"strconv"
	"strings"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/sweep"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

// SweepLegend explains the table and the marks that occur in it.
func SweepLegend(r *sweep.Report) []string {
	lines := []string{"Each value is the median of a cell's valid runs."}
	if slices.ContainsFunc(r.Rows, func(row sweep.Row) bool { return sweepMark(&row) == "*" }) {
		lines = append(lines, "* Pareto-optimal: under the same conditions, no other cell is better in one metric without being worse in another.")
	}
	if r.Ineligible() > 0 {
		lines = append(lines, "! Not eligible: the cell failed, lost or parked valid messages, or has no valid run. See the notes.")
	}
	return lines
}

// SweepColumn is a column of a sweep's table.
type SweepColumn struct {
	Title string
	Short string   // the title for a screen, which breaks it at its first space; "" if a screen shows the column only if it decides
	Texts []string // by cell
	Path  string   // of its metric in result.json, or ""
	Ranks bool     // its metric has ranked the cells
}

// SweepColumnOf returns a column with the text of each cell.
func SweepColumnOf(r *sweep.Report, title, short string, text func(cell int) string) SweepColumn {
	c := SweepColumn{Title: title, Short: short}
	for cell := range r.Rows {
		c.Texts = append(c.Texts, text(cell))
	}
	return c
}

// SweepRows returns a header row, and a row for each of the given cells that starts with its number.
func SweepRows(columns []SweepColumn, cells []int) [][]string {
	rows := [][]string{{"cell"}}
	for _, cell := range cells {
		rows = append(rows, []string{strconv.Itoa(cell + 1)})
	}
	for _, c := range columns {
		rows[0] = append(rows[0], c.Title)
		for i, cell := range cells {
			rows[i+1] = append(rows[i+1], c.Texts[cell])
		}
	}
	return rows
}

// Sweep returns all cells and all columns as text, with a header row.
func Sweep(r *sweep.Report) [][]string {
	columns := slices.Concat(SweepSettings(r), SweepMeasures(r), SweepObjectives(r))
	columns = append(columns, SweepColumnOf(r, "runs", "", func(cell int) string { return runsText(&r.Rows[cell]) }))
	if slices.ContainsFunc(r.Rows, func(row sweep.Row) bool { return row.Bottleneck != nil }) {
		columns = append(columns, SweepColumnOf(r, "bottleneck", "", func(cell int) string { return Bottleneck(r.Rows[cell].Bottleneck) }))
	}
	columns = append(columns, SweepColumnOf(r, "mark", "", func(cell int) string { return sweepMark(&r.Rows[cell]) }))
	cells := make([]int, len(r.Rows))
	for i := range cells {
		cells[i] = i
	}
	return SweepRows(columns, cells)
}

// SweepSettings returns a column for each varied key, and then for each adjusted one. Their short
// titles are the last words of the keys, unless two of those are the same.
func SweepSettings(r *sweep.Report) (columns []SweepColumn) {
	for i, a := range r.Axes {
		columns = append(columns, SweepColumnOf(r, a.Key, a.Key, func(cell int) string { return a.Values[r.Rows[cell].Cell[i]] }))
	}
	for _, a := range r.Adjusted {
		columns = append(columns, SweepColumn{Title: a.Key, Short: a.Key, Texts: a.Values})
	}
	short := slices.Clone(columns)
	seen := map[string]bool{}
	for i, c := range columns {
		word := c.Title[strings.LastIndex(c.Title, ".")+1:]
		if seen[word] {
			return columns
		}
		seen[word] = true
		short[i].Short = word
	}
	return short
}

// SweepMeasures returns the columns that lead a sweep: the four measures and, after a fault or
// with retries, the recovery time and the parked messages. A production value follows the measured
// one in parentheses.
func SweepMeasures(r *sweep.Report) (columns []SweepColumn) {
	shortTitles := map[string]string{
		result.OldestAgeName: "oldest age", result.ConfirmLatencyName: "confirm p99",
		result.RetryStormName: "retry storm/s", result.InboxThroughputName: "inbox msg/s", result.BrokerMemory.Name: "broker memory",
		result.BrokerCPU.Name: "broker CPU/msg", result.SubscriberRateName: "subscribers msg/s", result.SubscriberLatencyName: "subscribers p99",
	}
	for k, m := range r.Measures {
		c := SweepColumnOf(r, measureTitle(m), shortTitles[m.Name], func(cell int) string { return measureText(&r.Rows[cell], m, k) })
		c.Path = m.Path
		c.Ranks = len(r.Objectives) > 0 && r.MeasureOf(0) == k
		columns = append(columns, c)
	}
	if r.Rows[0].Retries == nil {
		return columns
	}
	retries := func(title, short string, text func(*sweep.Retries) string) SweepColumn {
		return SweepColumnOf(r, title, short, func(cell int) string { return text(r.Rows[cell].Retries) })
	}
	recovery := retries("Recovery time", "recovery", (*sweep.Retries).RecoveryText)
	recovery.Path = plan.RecoveryPath
	parked := retries("Parked", "parked", (*sweep.Retries).ParkedText)
	parked.Path = plan.ParkedPath
	parked.Ranks = true // a setting that gives up ranks last
	return append(columns, recovery, parked)
}

func measureTitle(m result.Measure) string {
	if m.Unit == "" || m == result.BrokerMemory {
		return result.NameOf(m.Path)
	}
	return result.NameOf(m.Path) + " (/s)"
}

// measureText formats a row's value of m, which is the k-th measure.
func measureText(row *sweep.Row, m result.Measure, k int) string {
	switch {
	case m == result.BrokerMemory:
		return OrDash(row.Measures[k], result.BytesText)
	case m.Unit != "":
		return OrDash(row.Measures[k], result.NumberText)
	case m.Name == result.OldestAgeName && row.Retries != nil && row.Retries.OldestAge != nil:
		return row.Retries.OldestAgeText()
	default:
		return OrDash(row.Measures[k], result.DurationText)
	}
}

// SweepObjectives returns the scored objectives that are not among the measures.
func SweepObjectives(r *sweep.Report) (columns []SweepColumn) {
	for k, o := range r.Scored() {
		if r.MeasureOf(k) < 0 {
			c := SweepColumnOf(r, o.Title(), o.Column, func(cell int) string { return OrDash(r.Rows[cell].Medians[k], o.Text) })
			c.Path = o.Path
			c.Ranks = r.Ranks(k)
			columns = append(columns, c)
		}
	}
	return columns
}

// SweepThresholds returns a column for each metric that has a threshold and differs between the cells, unless one of the
// other columns has it.
func SweepThresholds(r *sweep.Report, others []SweepColumn) (columns []SweepColumn) {
	for _, m := range r.Limited {
		text := func(x float64) string { return result.ValueText(m.Path, x) }
		c := SweepColumnOf(r, words.ClassColumnName(m.Path), "", func(cell int) string { return OrDash(m.Medians[cell], text) })
		c.Path = m.Path
		differs := len(slices.Compact(slices.Clone(c.Texts))) > 1
		class, _ := result.SplitClass(m.Path) // no other column tells about a class
		if (differs || class != "") && !slices.ContainsFunc(others, func(other SweepColumn) bool { return other.Path == m.Path }) {
			columns = append(columns, c)
		}
	}
	return columns
}

// SweepOutcomes returns the column that says what became of each cell.
func SweepOutcomes(r *sweep.Report) SweepColumn {
	return SweepColumnOf(r, "outcome", "outcome", r.Standing)
}

func runsText(row *sweep.Row) string {
	if row.NoisyRuns == 0 {
		return strconv.Itoa(row.Runs)
	}
	return strconv.Itoa(row.Runs) + " (" + strconv.Itoa(row.NoisyRuns) + " noisy)"
}

// sweepMark returns "*" for a Pareto-optimal cell and "!" for an ineligible one.
func sweepMark(r *sweep.Row) string {
	switch {
	case !r.Eligible:
		return "!"
	case r.ParetoOptimal:
		return "*"
	default:
		return ""
	}
}

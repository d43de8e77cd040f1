package table

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/result"
)

// Expected returns the table of predictions with its header row, or nil if there are none.
func Expected(p *plan.Plan) [][]string {
	if p.ChoosesServiceRetries() || p.Fleet != nil {
		return nil // see Retries and Fleet
	}
	rows := [][]string{{"Expected", "simulated", "analytical", "if " + format.Percent(p.Certainty.Margin) + " slower"}}
	row := func(name string, show func(float64) string, value func(*plan.Figures) *float64) {
		cells := []string{name, "-", "-", "-"}
		for i, f := range []*plan.Figures{&p.Simulated, &p.Formulas, &p.Pessimistic} {
			if x := value(f); x != nil {
				cells[1+i] = show(*x)
			}
		}
		if middle := value(&p.Simulated); middle != nil {
			from, to := plan.ReportedRange(*middle, value(&p.Least), value(&p.Greatest))
			cells[1] = plan.RangeText(from, to, show)
		}
		if !slices.Equal(cells[1:], []string{"-", "-", "-"}) {
			rows = append(rows, cells)
		}
	}
	if p.Asked.RatePerSecond > 0 {
		row("utilization", format.Percent, func(f *plan.Figures) *float64 { return f.Utilisation })
	}
	row("end-to-end latency p99", result.DurationText, func(f *plan.Figures) *float64 { return f.SojournP99Seconds })
	row("oldest-message age", result.DurationText, func(f *plan.Figures) *float64 { return f.OldestAgeMaxSeconds })
	if p.Asked.OutageSeconds > 0 {
		row("backlog after the outage", format.Count[float64], func(f *plan.Figures) *float64 { return f.BacklogMessages })
	}
	row("backlog on disk", format.Bytes, func(f *plan.Figures) *float64 { return f.DiskBytes })
	row("peak retries/s", format.Count[float64], func(f *plan.Figures) *float64 { return f.PeakReturnsPerSecond })
	row("drain time", result.DurationText, func(f *plan.Figures) *float64 { return f.DrainSeconds })
	row("parked", format.Count[float64], func(f *plan.Figures) *float64 { return f.Parked })
	row("parked per day", perDayText, func(f *plan.Figures) *float64 { return f.ParkedPerDay })
	if len(rows) == 1 {
		return nil
	}
	if len(p.Instances) > 0 { // a user's service is not simulated and has no analytical column
		rows[0][1] = "from the runs"
		for i := range rows {
			rows[i] = slices.Delete(rows[i], 2, 3)
		}
	}
	return rows
}

// Alarms says which outages trigger the broker's alarms.
func Alarms(a plan.Alarms) (out []string) {
	if s := a.DiskSeconds; s != nil {
		out = append(out, "an outage of "+result.DurationText(*s)+" triggers the broker's disk alarm")
	}
	if s := a.MemorySeconds; s != nil {
		out = append(out, "an outage of "+result.DurationText(*s)+" triggers the broker's memory alarm")
	}
	return out
}

// ObjectiveStatus returns "met", "missed", or "open" if only a further run can tell.
func ObjectiveStatus(p *plan.Plan, o result.ThresholdOutcome) string {
	switch {
	case o.OK:
		return "met"
	case p.Undecided != "":
		return "open"
	default:
		return "missed"
	}
}

// InstanceCells returns the number of instances, their rate, and whether they were saturated.
func InstanceCells(row plan.InstanceRow, count func(int) string) []string {
	state := "not saturated"
	if row.Saturated {
		state = "saturated"
	}
	return []string{count(row.Count), result.NumberText(row.RatePerSecond), state}
}

// InstanceText says what a number of instances handled.
func InstanceText(row plan.InstanceRow) string {
	verb := "kept up with"
	if row.Saturated {
		verb = "reached"
	}
	return fmt.Sprintf("%d %s %s", row.Count, verb, format.Rate(row.RatePerSecond))
}

// DrainCells returns the number of workers, their drain time and their rate.
func DrainCells(row plan.DrainRow, count func(int) string) []string {
	return []string{count(row.Workers), Or("never", row.Seconds, result.DurationText), result.NumberText(row.RatePerSecond)}
}

// DayCells returns an interval's start, rate, utilization, workers and oldest message.
func DayCells(h plan.DayInterval, percent func(float64) string) []string {
	minutes := int(h.FromSeconds) / 60
	start := fmt.Sprintf("%02d:%02d", minutes/60, minutes%60)
	return []string{start, result.NumberText(h.RatePerSecond), percent(h.Utilisation), strconv.Itoa(h.Workers), result.DurationText(h.OldestSeconds)}
}

// Retries returns the figures of an outage, with a header row and a column for
// each choice of settings. It returns nil for other plans.
func Retries(p *plan.Plan) [][]string {
	if len(p.Retries) == 0 {
		return nil
	}
	var rows [][]string
	add := func(name string, cell func(*plan.RetryRow) string) {
		cells := []string{name}
		for i := range p.Retries {
			cells = append(cells, cell(&p.Retries[i]))
		}
		rows = append(rows, cells)
	}
	figure := func(name string, show func(float64) string, value func(*plan.Figures) *float64) {
		add(name, func(r *plan.RetryRow) string {
			return rangeText(value(&r.Simulated), value(&r.Least), value(&r.Greatest), show)
		})
	}
	add("Retries", func(r *plan.RetryRow) string {
		switch {
		case p.Scenario != nil:
			return r.Name + ", " + result.Plural(r.Instances, "worker")
		case r.Instances != p.Retries[0].Instances:
			return r.Name + ", " + result.Plural(r.Instances, "instance")
		default:
			return r.Name
		}
	})
	add("delays", func(r *plan.RetryRow) string { return cmp.Or(r.DelaysText(), "none") })
	add("attempts", (*plan.RetryRow).AttemptsText)
	switch {
	case p.Scenario == nil:
		add("outage survived", (*plan.RetryRow).SurvivesText)
	case p.Retries[len(p.Retries)-1].Breaker:
		add("breaker", func(r *plan.RetryRow) string { return map[bool]string{true: "on", false: "off"}[r.Breaker] })
	default: // jitter and slow calls change which outage that survives
		add("sum of the delays", (*plan.RetryRow).SurvivesText)
	}
	figure(oldestRow, result.DurationText, func(f *plan.Figures) *float64 { return f.OldestAgeMaxSeconds })
	figure(stormRow, format.Count[float64], func(f *plan.Figures) *float64 { return f.PeakReturnsPerSecond })
	figure(drainRow, result.DurationText, func(f *plan.Figures) *float64 { return f.DrainSeconds })
	figure(parkedRow, format.Count[float64], func(f *plan.Figures) *float64 { return f.Parked })
	if p.Scenario == nil || p.Simulated.ParkedPerDay != nil {
		figure("parked per day", perDayText, func(f *plan.Figures) *float64 { return f.ParkedPerDay })
	}
	return withMeasured(rows, p.Verification)
}

// The rows of Retries that a verification run measures.
const (
	oldestRow = "oldest-message age"
	stormRow  = "peak retries/s"
	drainRow  = "drain time"
	parkedRow = "parked by outage"
)

// withMeasured adds a column for the verification run, if there is one.
func withMeasured(rows [][]string, v *plan.Verification) [][]string {
	if v == nil {
		return rows
	}
	cells := map[string]string{rows[0][0]: "in a run"}
	for _, c := range v.Rows {
		switch c.Path {
		case plan.OldestPath:
			cells[oldestRow] = Or("-", c.Measured, result.DurationText)
		case plan.StormPath:
			cells[stormRow] = Or("-", c.Measured, format.Count[float64])
		case plan.RecoveryPath:
			cells[drainRow] = Or("-", c.Measured, result.DurationText)
		case plan.ParkedPath:
			cells[parkedRow] = Or("-", c.Measured, format.Count[float64])
		}
	}
	for i, row := range rows {
		rows[i] = append(row, cells[row[0]])
	}
	return rows
}

func perDayText(n float64) string {
	if n > 0 && n < 0.01 {
		return "below 0.01"
	}
	return result.NumberText(n)
}

package plandoc

import (
	"fmt"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/report/document"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

func countAxis(title string) document.Axis {
	return document.Axis{Title: title, Format: result.NumberText, IsInteger: true}
}

// addDrain shows the drain time of a backlog by the number of workers.
func addDrain(s *document.Section, p *plan.Plan) {
	_, noun := p.TotalWorkers()
	table := document.Table{Importance: document.Important, Head: []string{noun + "s", "drain time", "msg/s", "limited by", ""}, Optional: []int{3, 2}}
	times := document.Line{Name: "predicted", Colour: document.Teal}
	deadline := document.Line{Name: "objective", Colour: document.Orange, IsDashed: true}
	for _, r := range p.Drain {
		without := "never"
		if r.RatePerSecond > p.Asked.RatePerSecond { // the backlog shrinks, but outlasts the simulation
			without = "not known"
		}

		row := document.Cells(format.Count(r.Workers), words.Or(without, r.Seconds, result.DurationText), result.NumberText(r.RatePerSecond), r.LimitedBy, "")
		if !r.Measured {
			row[4].Text = "untested rate"
			table.Hint = "No run has reached an untested rate. The chart has a hollow dot for it."
		}

		table.Rows = append(table.Rows, row)
		times.Points = append(times.Points, document.Point{X: float64(r.Workers), Y: r.Seconds, IsHollow: !r.Measured})
		deadline.Points = append(deadline.Points, document.Point{X: float64(r.Workers), Y: &p.Asked.WithinSeconds})
	}

	plot := document.Plot{Title: "Drain time", X: countAxis(noun + "s"), Y: document.Axis{Title: "drain time (s)", Format: result.NumberText}, Lines: []document.Line{times}}
	if p.Asked.WithinSeconds > 0 {
		plot.Lines = append(plot.Lines, deadline)
	}
	s.Add(plot, table.WithoutEmptyColumns())
}

// addLimits says how far the plan is from missing an objective.
func addLimits(s *document.Section, p *plan.Plan) {
	var headroom []string
	for _, v := range p.Variants {
		headroom = append(headroom, v.Name+": "+v.Outcome+variantDrainText(p, &v))
	}
	switch longest := p.LongestOutageSeconds; {
	case longest == nil:
	case *longest == 0:
		headroom = append(headroom, "any outage may be too long")
	default:
		headroom = append(headroom, "holds for an outage of up to "+result.DurationText(*longest)+", even at the pessimistic bound")
	}

	if isForService := len(p.Instances) > 0; isForService {
		s.Note(document.Important, "Headroom", headroom...)
	} else {
		s.Note(document.Detail, "Headroom", headroom...)
	}

	for _, alarm := range []struct {
		name    string
		seconds *float64
	}{{"disk", p.Alarms.DiskSeconds}, {"memory", p.Alarms.MemorySeconds}} {
		if alarm.seconds != nil {
			s.Note(document.Important, "Alarm", "an outage of "+result.DurationText(*alarm.seconds)+" triggers the broker's "+alarm.name+" alarm")
		}
	}

	var limits []string
	for _, limit := range p.Limits {
		limits = append(limits, "above "+format.Rate(limit.RatePerSecond)+", "+limit.What)
	}
	first := min(1, len(limits))
	s.Note(document.Useful, "Limit", limits[:first]...)
	s.Note(document.Detail, "Then", limits[first:]...)
}

// variantDrainText is "" for a service, whose outcome has the figure. At a utilization of 1 or more, a backlog drains only after the load has ended.
func variantDrainText(p *plan.Plan, v *plan.Variant) string {
	f := &v.Figures
	if len(p.Instances) > 0 || f.DrainSeconds == nil || f.Utilisation == nil || *f.Utilisation >= 1 {
		return ""
	}
	return " (drain time " + result.DurationText(*f.DrainSeconds) + ")"
}

func addDay(s *document.Section, day []plan.DayInterval) {
	if len(day) == 0 {
		return
	}

	table := document.Table{Head: []string{"from", "msg/s", "utilization", "workers needed", "oldest message"}}
	var workers []int
	for _, h := range day {
		minutes := int(h.FromSeconds) / 60
		start := fmt.Sprintf("%02d:%02d", minutes/60, minutes%60)
		table.AddRow(start, result.NumberText(h.RatePerSecond), format.Percent(h.Utilisation), format.Count(h.Workers), result.DurationText(h.OldestSeconds))
		workers = append(workers, h.Workers)
	}

	needed := result.Plural(slices.Max(workers), "worker")
	if fewest := slices.Min(workers); fewest < slices.Max(workers) {
		needed = fmt.Sprintf("%d to %s", fewest, needed)
	}
	s.Note(document.Useful, "Day", "the load needs "+needed)
	s.Add(table)
}

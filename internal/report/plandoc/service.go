package plandoc

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/report/document"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

// This file has the sections that only the plan of a user's service has.

// addFleet shows the instances for varying traffic, and how to deploy them.
func addFleet(s *document.Section, p *plan.Plan) {
	f := p.Fleet
	if f == nil {
		return
	}

	var sizes []string
	for _, size := range slices.Backward(f.Sizes) {
		sizes = append(sizes, result.Plural(size.Instances, "instance")+" "+outageText(&size)+" ("+basisOf(p, &size)+")")
	}
	if len(f.Sizes) > 1 {
		s.Note(document.Important, "Fleet", format.Clauses(sizes...))
		s.Add(sizeTable(p, &f.Sizes[0])) // the figures of the other are those of the plan
	} else {
		s.Note(document.Useful, "Fleet", sizes...)
	}

	s.Note(document.Important, "Autoscaler", scalerText(f.Scaler))
	s.Note(document.Important, "Files", strings.Join(f.Files, ", "))
	if f.Prefetch != nil {
		s.Note(document.Useful, "Prefetch", format.Count(*f.Prefetch)+", "+f.PrefetchReason)
	}
}

func outageText(size *plan.FleetSize) string {
	if size.Outage {
		return "with the outage"
	}
	return "without an outage"
}

// basisOf says how the capacity of a fleet follows from the runs.
func basisOf(p *plan.Plan, size *plan.FleetSize) string {
	switch {
	case slices.ContainsFunc(p.Instances, func(r model.InstanceRow) bool { return r.Count == size.Instances }):
		return "measured"
	case size.Extrapolated:
		return "extrapolated"
	default:
		return "interpolated"
	}
}

func sizeTable(p *plan.Plan, size *plan.FleetSize) document.Table {
	table := document.Table{Head: []string{"", outageText(size)}}
	for _, q := range quantities(p) {
		addRowIfKnown(&table, q.name, q.rangeText(&size.Simulated, &size.Least, &size.Greatest))
	}
	if size.Connections != nil {
		table.AddRow("Database connections", format.Count(*size.Connections))
	}
	return table
}

// scalerText describes the autoscaler's rule. It is "" for nil.
func scalerText(s *model.Scaler) string {
	switch {
	case s == nil:
		return ""
	case s.Max == 1:
		return "always 1"
	case s.Min == s.Max:
		return "always " + format.Count(s.Max) + "; it cannot scale down and keep the waits short enough"
	}

	rule := fmt.Sprintf("%s to %s, one per %s messages, and %s on average", format.Count(s.Min), format.Count(s.Max), format.Count(s.Target), result.NumberText(s.MeanInstances))
	everyday := words.Or("", s.EverydaySeconds, func(x float64) string { return "everyday wait up to " + result.DurationText(x) })
	return format.Clauses(rule, everyday, "oldest age "+result.DurationText(s.OldestSeconds))
}

// addInstances shows what each measured number of instances has handled.
func addInstances(s *document.Section, p *plan.Plan) {
	var texts []string
	line := document.Line{Name: "measured", Colour: document.Teal}
	for _, r := range p.Instances {
		verb := " kept up with "
		if r.Saturated {
			verb = " reached "
		}

		texts = append(texts, result.Plural(r.Count, "instance")+verb+format.Rate(r.RatePerSecond))
		line.Points = append(line.Points, document.Point{X: float64(r.Count), Y: &r.RatePerSecond, IsHollow: !r.Saturated})
	}

	s.Note(document.Useful, "Measured", texts...)
	if len(texts) > 1 {
		title := "Throughput; a hollow dot kept up, so its capacity may be higher"
		s.Add(document.Plot{Title: title, X: countAxis("instances"), Y: document.Axis{Title: "msg/s", Format: result.NumberText}, Lines: []document.Line{line}})
	}
}

// addDemand shows what the instances ask of the broker and the database.
func addDemand(s *document.Section, p *plan.Plan) {
	d := p.Demand
	if d == nil {
		return
	}

	table := document.Table{Importance: document.Useful, Head: []string{"demand", "per message", "per second at the peak", "while a backlog drains"}, Optional: []int{1}}
	add := func(name string, show func(float64) string, of func(*plan.Usage) *float64) {
		table.AddRow(name, words.Or(result.NotMeasured, of(&d.PerMessage), show), words.OrDash(of(&d.AtPeak), show), words.OrDash(of(&d.AtCapacity), show))
	}
	add("Broker messages", result.NumberText, func(u *plan.Usage) *float64 { return u.Messages })
	add("Commits", result.NumberText, func(u *plan.Usage) *float64 { return u.Commits })
	add("WAL", format.Bytes, func(u *plan.Usage) *float64 { return u.WALBytes })
	s.Add(table.WithoutEmptyColumns())

	if d.BrokerDiskBytes != nil {
		s.Note(document.Useful, "Broker's disk", "the largest backlog takes up to "+format.Bytes(*d.BrokerDiskBytes)+" on each node, with the broker's log")
	}
	if d.WALBytes != nil {
		s.Note(document.Detail, "WAL", "the database writes "+format.Bytes(*d.WALBytes)+" in all; larger tables and checkpoints add to that")
	}
}

package table

import (
	"fmt"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/result"
)

// Fleet returns the instances of a plan for varying traffic, with a header row and a column for
// each size. It returns nil for other plans.
func Fleet(p *plan.Plan) [][]string {
	if p.Fleet == nil || len(p.Fleet.Sizes) == 0 {
		return nil
	}
	var rows [][]string
	add := func(name string, cell func(*plan.FleetSize) string) {
		cells := []string{name}
		for i := range p.Fleet.Sizes {
			cells = append(cells, cell(&p.Fleet.Sizes[i]))
		}
		if hasValue(cells) {
			rows = append(rows, cells)
		}
	}
	add("Fleet", func(s *plan.FleetSize) string {
		return map[bool]string{false: "without outage", true: "with the outage"}[s.Outage]
	})
	add("instances", func(s *plan.FleetSize) string { return format.Count(s.Instances) + ", " + basisOf(p, s) })
	add("utilization at the peak", func(s *plan.FleetSize) string { return Or("-", s.Simulated.Utilisation, format.Percent) })
	add("database connections", func(s *plan.FleetSize) string {
		if s.Connections == nil {
			return "-"
		}
		return format.Count(*s.Connections)
	})
	for _, f := range []*figure{oldestAgeFigure, peakBacklogFigure, drainFigure} {
		add(f.name, func(s *plan.FleetSize) string {
			if f == drainFigure && !s.Outage && peakBacklogFigure.rangeText(&s.Simulated, &s.Least, &s.Greatest) == "0" {
				return "-"
			}
			return f.rangeText(&s.Simulated, &s.Least, &s.Greatest)
		})
	}
	return rows
}

// basisOf says how the capacity of a fleet follows from the runs.
func basisOf(p *plan.Plan, s *plan.FleetSize) string {
	switch {
	case slices.ContainsFunc(p.Instances, func(r plan.InstanceRow) bool { return r.Count == s.Instances }):
		return "measured"
	case s.Extrapolated:
		return "extrapolated"
	default:
		return "interpolated"
	}
}

// HeadroomTexts says how far the plan of a user's service is from missing an objective.
func HeadroomTexts(p *plan.Plan) (out []string) {
	if len(p.Instances) == 0 {
		return nil
	}
	if u := p.Simulated.Utilisation; u != nil && len(p.Retries) > 0 { // the other plans have it in a table
		out = append(out, "utilization "+format.Percent(*u))
	}
	for _, v := range p.Variants {
		out = append(out, v.Name+": "+v.Outcome)
	}
	switch longest := p.LongestOutageSeconds; {
	case longest == nil:
	case *longest == 0:
		out = append(out, "any outage may be too long")
	default:
		out = append(out, "holds for an outage of up to "+result.DurationText(*longest)+" at the bad end")
	}
	return out
}

// Demand returns what a user's service asks of the shared servers, with a header row, or nil.
func Demand(p *plan.Plan) [][]string {
	d := p.Demand
	if d == nil {
		return nil
	}
	rows := [][]string{{"Demand", "per message, measured", "per second at the peak", "while a backlog drains"}}
	add := func(name string, show func(float64) string, of func(*plan.Usage) *float64) {
		rows = append(rows, []string{name, Or(result.NotMeasured, of(&d.PerMessage), show), Or("-", of(&d.AtPeak), show), Or("-", of(&d.AtCapacity), show)})
	}
	add("broker messages", result.NumberText, func(u *plan.Usage) *float64 { return u.Messages })
	add("commits", result.NumberText, func(u *plan.Usage) *float64 { return u.Commits })
	add("WAL", format.Bytes, func(u *plan.Usage) *float64 { return u.WALBytes })
	return rows
}

// DemandText returns the demand at the peak in one line, or "".
func DemandText(p *plan.Plan) string {
	if p.Demand == nil {
		return ""
	}
	u := &p.Demand.AtPeak
	if p.Asked.RatePerSecond == 0 { // there is only a backlog
		u = &p.Demand.AtCapacity
	}
	per := func(x *float64, show func(float64) string, unit string) string {
		return Or("", x, func(x float64) string { return show(x) + unit })
	}
	return format.Clauses(per(u.Messages, result.NumberText, " deliveries and publishes/s"),
		per(u.Commits, result.NumberText, " commits/s"),
		per(u.WALBytes, format.Bytes, "/s WAL"),
		per(p.Demand.BrokerDiskBytes, format.Bytes, " broker disk"))
}

// DiskTexts returns the disk space that a scenario takes.
func DiskTexts(p *plan.Plan) (out []string) {
	if d := p.Demand; d != nil && d.BrokerDiskBytes != nil {
		out = append(out, fmt.Sprintf("the largest backlog, %s messages, takes up to %s on each broker node, with the broker's log",
			format.Count(result.OrZero(p.Simulated.BacklogMessages)), format.Bytes(*d.BrokerDiskBytes)))
	}
	if d := p.Demand; d != nil && d.WALBytes != nil {
		out = append(out, "the database writes "+format.Bytes(*d.WALBytes)+" of WAL in all; larger tables and checkpoints add to that")
	}
	return out
}

// PrefetchText returns the prefetch of a fleet with its reason, or "".
func PrefetchText(f *plan.Fleet) string {
	if f == nil || f.Prefetch == nil {
		return ""
	}
	return format.Count(*f.Prefetch) + ", " + f.PrefetchReason
}

// ScalerText describes the autoscaler's rule, or returns "".
func ScalerText(f *plan.Fleet) string {
	if f == nil || f.Scaler == nil {
		return ""
	}
	s := f.Scaler
	if s.Max == 1 {
		return "always 1"
	}
	if s.Min == s.Max {
		return "always " + format.Count(s.Max) + "; it cannot scale down and keep the waits short enough"
	}
	everyday := Or("", s.EverydaySeconds, func(x float64) string { return "everyday wait up to " + result.DurationText(x) })
	rule := fmt.Sprintf("%s to %s, one per %s messages", format.Count(s.Min), format.Count(s.Max), format.Count(s.Target))
	return format.Clauses(rule, everyday, "oldest age "+result.DurationText(s.OldestSeconds))
}

package report

import (
	"fmt"
	"math"

	"spillway/internal/result"
)

// Figure is one number that tells much about a run.
type Figure struct {
	Name       string
	Path       string // into result.json, from where the number comes and by which its unit is known
	Unit       string // what a reader cannot see from the number: messages/s, say
	Definition string // a heading, or the first cell of a row, of docs/measurement.md
}

// Figures returns what is told of a run first, and held against other runs, in this order.
func Figures() []Figure {
	var four []Figure
	for _, m := range result.Measures() {
		four = append(four, Figure{Name: m.Name, Path: m.Path, Unit: m.Unit, Definition: m.Name})
	}
	return append(four, []Figure{
		{Name: "lost", Path: "messages.lost", Unit: "messages", Definition: "lost"},
		{Name: "effects done twice", Path: "messages.duplicate_effects", Definition: "no effect twice"},
		{Name: "parked", Path: "messages.parked", Definition: "parked"},
		{Name: "sojourn, half within", Path: "latency_seconds.sojourn.p50", Definition: "sojourn"},
		{Name: "sojourn, 99 % within", Path: "latency_seconds.sojourn.p99", Definition: "sojourn"},
		{Name: "sojourn, longest", Path: "latency_seconds.sojourn.max", Definition: "sojourn"},
		{Name: "acceptance, 99 % within", Path: "latency_seconds.acceptance.p99", Definition: "acceptance"},
		{Name: "deliveries per message", Path: "retry_storm.amplification", Definition: "Amplification and retry storms"},
		{Name: "most messages in retry tiers", Path: "retry_storm.debt_max", Definition: "debt_max"},
		{Name: "recovery after the fault", Path: "retry_storm.recovery_seconds", Definition: "recovery_seconds"},
		{Name: "processor time per message", Path: "process.cpu_microseconds_per_message", Unit: "µs", Definition: "cpu_microseconds_per_message"},
	}...)
}

// Anchor returns the id of the definition in a report.
func (f Figure) Anchor() string { return definitionID(f.Definition) }

// Number returns the number of a run, and "–" when it was not measured. Durations have their unit, others need f.Unit.
func (f Figure) Number(r *result.Result) string {
	x, ok, err := r.Lookup(f.Path)
	if err != nil || !ok {
		return "–"
	}
	return result.ValueText(f.Path, x)
}

// Value returns Number with the unit, which for a count of messages goes without saying.
func (f Figure) Value(r *result.Result) string {
	text := f.Number(r)
	if f.Unit == "" || f.Unit == "messages" || text == "–" {
		return text
	}
	return text + " " + f.Unit
}

// Difference returns by how much the number of a run is above or below that of the first: "+12 %", or "+3" from 0 and for
// what should be 0; "=" for the same and "" when one of them was not measured.
func (f Figure) Difference(first, r *result.Result) string {
	a, okA, _ := first.Lookup(f.Path)
	b, okB, _ := r.Lookup(f.Path)
	switch {
	case !okA || !okB:
		return ""
	case a == b:
		return "="
	case a == 0 || f.Unit == "messages":
		return signed(b-a, result.ValueText(f.Path, math.Abs(b-a)))
	default:
		return signed(b-a, fmt.Sprintf("%.3g %%", math.Abs(b-a)/math.Abs(a)*100))
	}
}

func signed(difference float64, text string) string {
	if difference < 0 {
		return "−" + text
	}
	return "+" + text
}

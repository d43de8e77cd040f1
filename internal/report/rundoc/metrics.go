package rundoc

import (
	"fmt"
	"math"

	"spillway/internal/report/document"
	"spillway/internal/result"
)

// metric is a figure by which runs are compared.
type metric struct {
	Name       string
	Path       string // path in result.json; it also determines the format
	Unit       string // such as messages/s; "" if the formatted value includes it
	Definition string // a heading, or the first cell of a row, of docs/reference/measurement.md
}

// metricsOf returns the metrics of runs, in display order.
func metricsOf(runs ...*result.Result) []metric {
	var all []metric
	for _, m := range result.Measures(runs...) {
		f := metric{Name: m.Name, Path: m.Path, Unit: m.Unit, Definition: m.Name}
		if m.Path == result.UnsmoothedStormPath {
			f.Name = result.NameOf(m.Path)
		}
		all = append(all, f)
	}
	for _, f := range []metric{
		{Path: "messages.lost", Unit: "messages", Definition: "lost"},
		{Path: "messages.duplicate_effects", Definition: "no effect twice"},
		{Path: "messages.parked", Definition: "parked"},
		{Path: "latency_seconds.sojourn.p50", Definition: "sojourn"},
		{Path: "latency_seconds.sojourn.p99", Definition: "sojourn"},
		{Path: "latency_seconds.sojourn.max", Definition: "sojourn"},
		{Path: "latency_seconds.acceptance.p99", Definition: "acceptance"},
		{Path: "retry_storm.amplification", Definition: "Amplification and retry storms"},
		{Path: "retry_storm.debt_max", Definition: "debt_max"},
		{Path: "retry_storm.recovery_seconds", Definition: "recovery_seconds"},
		{Path: "service.cpu_seconds_per_message", Definition: "service.cpu_seconds_per_message"},
		{Path: "service.memory_peak_bytes", Definition: "service.memory_peak_bytes"},
		{Path: "process.cpu_microseconds_per_message", Unit: "µs", Definition: "cpu_microseconds_per_message"},
	} {
		f.Name = result.NameOf(f.Path)
		all = append(all, f)
	}
	return all
}

// text formats the metric's value in a result with its unit, unless that is messages. It is document.NoValue if there is none.
func (f metric) text(r *result.Result) string {
	text := valueAt(r, f.Path)
	if f.Unit == "" || f.Unit == "messages" || text == document.NoValue {
		return text
	}
	return text + " " + f.Unit
}

// difference formats the change from the result first to the result r. It is relative ("+12 %"), or
// absolute ("+3") if the first value is 0 or the unit is messages. It is "=" for equal values, and
// "" if either was not measured, or if they are times with different end points.
func (f metric) difference(first, r *result.Result) string {
	a, okA, _ := first.Lookup(f.Path)
	b, okB, _ := r.Lookup(f.Path)
	switch {
	case !okA || !okB, result.DependsOnLatencyEnd(f.Path) && first.LatencyEnd() != r.LatencyEnd():
		return ""
	case a == b:
		return "="
	case a == 0 || f.Unit == "messages":
		return withSign(b-a, result.ValueText(f.Path, math.Abs(b-a)))
	case math.Abs(b-a) >= 9.99*math.Abs(a): // three digits would need an exponent
		return withSign(b-a, result.CountText(int64(math.Round(math.Abs((b-a)/a)*100)))+" %")
	default:
		return withSign(b-a, fmt.Sprintf("%.3g %%", math.Abs(b-a)/math.Abs(a)*100))
	}
}

func withSign(difference float64, text string) string {
	if difference < 0 {
		return "−" + text
	}
	return "+" + text
}

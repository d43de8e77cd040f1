package result

import (
	"slices"

	"spillway/internal/profile"
)

// NotMeasured is shown in place of a measure that is null.
const NotMeasured = "not measured"

// Measure is one of the four measures that lead the terminal summary, the report and the live page.
type Measure struct {
	Name      string `json:"name"`
	Path      string `json:"path"`      // path in result.json
	Unit      string `json:"unit"`      // unit of a rate; "" for a duration, whose text includes its unit
	Statistic string `json:"statistic"` // how the run is reduced to one number
}

// The names of the four measures.
const (
	OldestAgeName       = "Oldest-message age"
	ConfirmLatencyName  = "Confirm latency"
	RetryStormName      = "Retry storm size"
	InboxThroughputName = "Inbox throughput"
)

// The paths of the retry storm size. A stored result may have only the unsmoothed one.
const (
	StormPath           = "retry_storm.smoothed_per_second"
	UnsmoothedStormPath = "retry_storm.size_per_second"
)

// Measures returns the four measures in display order, with the paths by which these runs can be compared.
func Measures(runs ...*Result) []Measure {
	return []Measure{
		{Name: OldestAgeName, Path: OldestAgePath, Statistic: "maximum"},
		{Name: ConfirmLatencyName, Path: "latency_seconds.confirm.p99", Statistic: "p99"},
		{Name: RetryStormName, Path: StormSizePath(runs...), Unit: "returns/s", Statistic: "peak"}, // from the retry tiers, not basic.return
		{Name: InboxThroughputName, Path: "inbox.applied_per_second", Unit: "messages/s", Statistic: "mean"},
	}
}

// OldestAgePath is the path of the oldest-message age.
const OldestAgePath = "oldest_age_seconds.unsettled.max"

// BrokerResident is the measure that joins the four where a sweep restarts the broker for each run. It triggers the memory alarm.
var BrokerResident = Measure{Name: "Broker's peak resident size", Path: "utilization.broker_resident_peak_bytes", Unit: "bytes", Statistic: "maximum"}

// BrokerMemory is what RabbitMQ's Erlang runtime had in use, which is less.
var BrokerMemory = Measure{Name: "Broker's peak memory", Path: "utilization.broker_memory_peak_bytes", Unit: "bytes", Statistic: "maximum"}

// BrokerCPU is the measure that joins the four where a sweep varies a condition.
var BrokerCPU = Measure{Name: "Broker's CPU time per message", Path: "utilization.broker_cpu_seconds_per_message", Statistic: "mean"}

// NamesBrokerMemory reports whether a threshold of the profile needs BrokerMemory.
func NamesBrokerMemory(p *profile.Profile) bool {
	return slices.ContainsFunc(p.ParsedThresholds(), func(t profile.Threshold) bool { return t.Path == BrokerMemory.Path })
}

// StormSizePath returns StormPath, or UnsmoothedStormPath if one of the runs has only that. The two
// differ severalfold, so all runs of a comparison must be read by the same one.
func StormSizePath(runs ...*Result) string {
	onlyUnsmoothed := func(r *Result) bool {
		return r != nil && r.RetryStorm.SmoothedPerSecond == nil && r.RetryStorm.SizePerSecond != nil
	}
	if slices.ContainsFunc(runs, onlyUnsmoothed) {
		return UnsmoothedStormPath
	}
	return StormPath
}

// Value returns the measure of a run, and false if it was not measured.
func (m Measure) Value(r *Result) (float64, bool) {
	if m.Path == StormPath {
		m.Path = StormSizePath(r)
	}
	x, ok, err := r.Lookup(m.Path)
	return x, ok && err == nil
}

// InProduction returns the production time that follows the measure's text, or "".
func (m Measure) InProduction(r *Result) string {
	if m.Name != OldestAgeName {
		return ""
	}
	return InProduction(r.Production().OldestAge)
}

// Text returns the measure of a run with its unit, or NotMeasured.
func (m Measure) Text(r *Result) string {
	x, ok := m.Value(r)
	switch {
	case !ok:
		return NotMeasured
	case m.Unit == "":
		return DurationText(x)
	default:
		return NumberText(x) + " " + m.Unit
	}
}

package sweep

import (
	"iter"
	"math"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/stats"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Objective is a metric by which settings are ranked.
type Objective struct {
	Name      string  `json:"name"`
	Path      string  `json:"path"`  // path in result.json
	Tolerance float64 `json:"alike"` // typical run-to-run variation: 0.05 for 5 %
	// Weight is the importance of a difference of one Tolerance, relative to the first objective.
	// With 0, the objective is recorded in the files, but neither ranks nor is shown.
	Weight float64 `json:"weight"`

	cost bool // a resource cost, which can break a tie
}

// ObjectiveList holds the objectives of a sweep, and weighs differences between two settings.
type ObjectiveList []Objective

// Paths of the objectives that depend on what is under test.
const (
	goodputPath   = "rates.applied_per_second"
	settledPath   = "rates.settled_per_second" // messages that left the queues, whatever their effect
	ownMemoryPath = "process.max_rss_bytes"
)

// SojournPath is the path of the objective for latency.
const SojournPath = "latency_seconds.sojourn.p99"

// Objectives returns the objectives in order of importance: goodput, latency, and the cost to the
// broker, the database and the consumers' machine. Losing 3 % of goodput weighs as much as tripling
// the latency.
func Objectives() []Objective {
	return []Objective{
		{Name: "goodput/s", Path: goodputPath, Tolerance: 0.03, Weight: 1},
		{Name: "sojourn p99", Path: SojournPath, Tolerance: 0.15, Weight: 1. / 8},
		{Name: "deliveries/message", Path: "retry_storm.amplification", Tolerance: 0.05, Weight: 1. / 16, cost: true},
		{Name: "commits/message", Path: "inbox.commits_per_message", Tolerance: 0.05, Weight: 1. / 32, cost: true},
		{Name: "memory", Path: ownMemoryPath, Tolerance: 0.15, Weight: 1. / 64, cost: true},
		{Name: "service memory", Path: "service.memory_peak_bytes", Tolerance: 0.15, Weight: 1. / 64, cost: true},
		{Name: "service CPU/message", Path: "service.cpu_seconds_per_message", Tolerance: 0.25, Weight: 1. / 64, cost: true},
	}
}

// objectivesOf returns the objectives that the runs have measured, adapted to what was under test. runs is by cell.
func objectivesOf(runs [][]*result.Result) (out []Objective) {
	all := slices.Concat(runs...)
	for _, o := range Objectives() {
		switch {
		case o.Path == goodputPath && appliedOmitsMessages(all):
			o.Name = "settled/s"
			o.Path = settledPath
		case o.Path == ownMemoryPath && slices.ContainsFunc(all, func(r *result.Result) bool { return r.Service != nil }):
			o.Weight = 0 // it says nothing about the service
		case strings.HasPrefix(o.Path, "service.") && slices.ContainsFunc(runs, o.missingIn):
			continue // a cost that a run, such as a short one, lacks must not rule out its cell
		}
		if o.measuredIn(all) {
			out = append(out, o)
		}
	}
	return out
}

// appliedOmitsMessages reports whether a service finished messages that no commit names.
func appliedOmitsMessages(runs []*result.Result) bool {
	return slices.ContainsFunc(runs, func(r *result.Result) bool { return r.Measured() && r.Messages.Settled > 0 && r.Rates.Settled != nil })
}

// measuredIn reports whether one of the valid runs has a value.
func (o Objective) measuredIn(runs []*result.Result) bool {
	return slices.ContainsFunc(runs, func(r *result.Result) bool {
		_, ok, _ := r.Lookup(o.Path)
		return ok && r.Measured()
	})
}

// missingIn reports whether there are valid runs, and none has a value.
func (o Objective) missingIn(runs []*result.Result) bool {
	return slices.ContainsFunc(runs, (*result.Result).Measured) && !o.measuredIn(runs)
}

// Scored returns the objectives that rank the settings, with their indices in r.Objectives.
func (r *Report) Scored() iter.Seq2[int, Objective] {
	return func(yield func(int, Objective) bool) {
		for k, o := range r.Objectives {
			if o.Weight > 0 && !yield(k, o) {
				return
			}
		}
	}
}

// Metric returns the objective as a metric for comparisons.
func (o Objective) Metric() compare.Metric { return compare.Metric{Path: o.Path} }

// Title returns the name to show. Name is that in JSON.
func (o Objective) Title() string {
	if o.Path == goodputPath {
		return result.InboxThroughputName
	}
	return result.NameOf(o.Path)
}

// Text formats a value with its unit.
func (o Objective) Text(x float64) string {
	if strings.HasSuffix(o.Path, "_bytes") {
		return result.BytesText(x)
	}
	return result.ValueText(o.Path, x)
}

// MaxRegret stands in for an infinite regret.
const MaxRegret = 1e9

// regretOf returns the factor, at least 1, by which x is worse than best. Two zeros are equal, and so
// are all values of an objective without weight.
func (o Objective) regretOf(x, best float64) float64 {
	if o.Weight == 0 {
		return 1
	}
	ratio := stats.Ratio(best, x)
	if o.Metric().HigherIsBetter() {
		ratio = stats.Ratio(x, best)
	}
	return min(MaxRegret, max(1, ratio))
}

// inTolerances expresses a ratio in multiples of the tolerance, on a log scale: 1 + Tolerance gives
// 1. The result is not rounded, so a tiny difference never has a large effect.
func (o Objective) inTolerances(ratio float64) float64 {
	return math.Log(ratio) / math.Log1p(o.Tolerance)
}

// WithinTolerance reports whether a regret is within the run-to-run variation.
func (o Objective) WithinTolerance(regret float64) bool { return regret < 1+o.Tolerance }

// bestValue returns the best of the values.
func (o Objective) bestValue(values []float64) float64 {
	if o.Metric().HigherIsBetter() {
		return slices.Max(values)
	}
	return slices.Min(values)
}

// IsCondition reports whether an axis is a condition, such as a load, a number of queues or a fault. A
// recommendation must hold under each of its values.
func IsCondition(a profile.Axis) bool {
	environment := []string{"load", "network", "faults", "workers.service", "workers.fail", "effect.service", "topology.subscribers", "topology.memory_limit"}
	producerSettings := []string{"load.publishers", "load.confirm_window", "load.catch_up"}
	if profile.IsQueueCount(a.Key) {
		return true
	}
	return !slices.Contains(producerSettings, a.Key) && !profile.IsClassSetting(a.Key) &&
		slices.ContainsFunc(environment, func(section string) bool { return strings.HasPrefix(a.Key+".", section+".") })
}

func isSetting(a profile.Axis) bool { return !IsCondition(a) }

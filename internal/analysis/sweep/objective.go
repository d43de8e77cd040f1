package sweep

import (
	"math"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/stats"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Objective is something of which a good setting has much, or little.
type Objective struct {
	Name  string  `json:"name"`
	Path  string  `json:"path"`  // into result.json
	Alike float64 `json:"alike"` // by how much runs of one setting differ anyhow: 0.05 for 5 %
	// Weight is what a difference by Alike counts for, against one of the first objective.
	Weight float64 `json:"weight"`

	cost bool // it is a use of resources, which may decide a tie
}

const goodput = "rates.applied_per_second"

// Objectives returns what settings are judged by, the most important first: what gets done, how long a message takes, and
// what that costs the broker, the database and this machine. 3 % of goodput weigh as much as a wait three times as long.
func Objectives() []Objective {
	return []Objective{
		{Name: "goodput/s", Path: goodput, Alike: 0.03, Weight: 1},
		{Name: "sojourn p99", Path: "latency_seconds.sojourn.p99", Alike: 0.15, Weight: 1. / 8},
		{Name: "deliveries/message", Path: "retry_storm.amplification", Alike: 0.05, Weight: 1. / 16, cost: true},
		{Name: "commits/message", Path: "inbox.commits_per_message", Alike: 0.05, Weight: 1. / 32, cost: true},
		{Name: "memory", Path: "process.max_rss_bytes", Alike: 0.15, Weight: 1. / 64, cost: true},
	}
}

// Metric returns the objective as runs are compared by it.
func (o Objective) Metric() compare.Metric { return compare.Metric{Path: o.Path} }

// Text writes a value as people read it.
func (o Objective) Text(x float64) string {
	if strings.HasSuffix(o.Path, "_bytes") {
		return result.NumberText(x/(1<<20)) + " MiB"
	}
	return result.ValueText(o.Path, x)
}

// maxRegret stands for what is worse without end.
const maxRegret = 1e9

// regret returns how many times a value is worse than the best one, from 1. Two zeros are alike.
func (o Objective) regret(x, best float64) float64 {
	ratio := stats.Ratio(best, x)
	if o.Metric().HigherIsBetter() {
		ratio = stats.Ratio(x, best)
	}
	return min(maxRegret, max(1, ratio))
}

// steps returns how many times a ratio is what runs of one setting differ by anyhow. It has no edges: what differs by next to nothing counts
// for next to nothing, wherever it lies.
func (o Objective) steps(ratio float64) float64 { return math.Log(ratio) / math.Log1p(o.Alike) }

// alike reports whether a regret is no more than what runs of one setting differ by anyhow.
func (o Objective) alike(regret float64) bool { return regret < 1+o.Alike }

// best returns the best of some values.
func (o Objective) best(values []float64) float64 {
	if o.Metric().HigherIsBetter() {
		return slices.Max(values)
	}
	return slices.Min(values)
}

// given are the sections of a profile that nobody chooses for a system, but that it meets.
func given() []string {
	return []string{"load", "network", "faults", "workers.service", "workers.fail", "effect.service"}
}

// chosen are the keys among them that are a producer's own.
func chosen() []string { return []string{"load.publishers", "load.confirm_window", "load.catch_up"} }

// IsGiven reports whether an axis is a circumstance: a load, a delay, a fault. What is recommended has to be good under each.
func IsGiven(a profile.Axis) bool {
	return !slices.Contains(chosen(), a.Key) &&
		slices.ContainsFunc(given(), func(section string) bool { return strings.HasPrefix(a.Key+".", section+".") })
}

package plan

import (
	"fmt"
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/model"
	"spillway/internal/result"
)

// Certainty describes the confidence in a plan.
type Certainty struct {
	Level       string   `json:"level"`  // good, fair or poor
	Margin      float64  `json:"margin"` // fraction by which handlers and servers may be slower than measured
	Reasons     []string `json:"reasons"`
	Calibration []string `json:"calibration"`          // ids of the runs used
	Excluded    []string `json:"left_out"`             // excluded runs, with the reasons
	Hardware    string   `json:"hardware"`             // machine and servers that the plan applies to
	Bottlenecks []string `json:"bottlenecks"`          // bottlenecks of the runs used
	Ignored     []string `json:"ignored"`              // settings that are not modelled
	NoisyRuns   int      `json:"noisy_runs,omitempty"` // how many of the runs used had noisy timings
}

// Confidence levels.
const (
	Good = "good"
	Fair = "fair"
	Poor = "poor"
)

// AddCaveat adds a reason for lower confidence.
func (c *Certainty) AddCaveat(format string, args ...any) {
	c.Reasons = append(c.Reasons, fmt.Sprintf(format, args...))
}

// SetLevel sets the confidence level. An ignored setting can invalidate every figure, so it always
// gives Poor.
func (c *Certainty) SetLevel() {
	switch {
	case len(c.Ignored) > 0:
		c.Reasons = slices.Insert(c.Reasons, 0, IgnoredText(c.Ignored))
		c.Level = Poor
	case len(c.Reasons) > 0:
		c.Level = Fair
	default:
		c.Level = Good
	}
}

// NoteMachine counts the runs with noisy timings, and adds a caveat if spillway itself was short of CPU in any.
func (c *Certainty) NoteMachine(runs []model.Throughput) {
	c.NoisyRuns = 0
	starved := 0
	for _, t := range runs {
		c.NoisyRuns += compare.BusyOf(t.Result).Noisy
		if slices.ContainsFunc(t.Result.Findings, result.Finding.IsOwnLimit) {
			starved++
		}
	}
	if starved > 0 {
		c.AddCaveat("spillway was short of CPU in %s, so the system may be faster than measured", result.RunsText(starved))
	}
}

// Bottlenecks lists each distinct bottleneck of the runs, with its highest throughput.
func Bottlenecks(runsUsed []model.Throughput) []string {
	var kinds []string
	runCounts := map[string]int{}
	maxRate := map[string]float64{}
	for _, t := range runsUsed {
		kind := BottleneckText(t.Result.Bottleneck)
		if runCounts[kind] == 0 {
			kinds = append(kinds, kind)
		}
		runCounts[kind]++
		maxRate[kind] = max(maxRate[kind], t.Rate)
	}

	out := make([]string, len(kinds))
	for i, kind := range kinds {
		out[i] = fmt.Sprintf("%s, up to %s (%s)", result.RunsText(runCounts[kind]), format.Rate(maxRate[kind]), kind)
	}
	return out
}

// BottleneckText describes a run's bottleneck, and whether it was a client's or a server's.
func BottleneckText(b *result.Bottleneck) string {
	switch {
	case b == nil: // the bottleneck follows from the stages of a message
		return "bottleneck unknown: a result without stages"
	case b.Name == result.BottleneckNone:
		return "nothing was saturated at that rate"
	case !b.Identified(): // no single bottleneck was identified
		return "bottleneck unclear"
	case b.ServerSaturated():
		return "the " + b.Name + " was saturated"
	case b.Name == result.BottleneckSlowStatement: // it may saturate the database or not
		return "bottleneck " + b.Name
	case waitsForUnsaturatedServer(b):
		return "bottleneck " + b.Name + ", not a saturated server"
	default:
		return "bottleneck " + b.Name + ": a client-side limit, so the servers were not saturated"
	}
}

// waitsForUnsaturatedServer reports whether the clients waited for a server for a reason other than its capacity.
func waitsForUnsaturatedServer(b *result.Bottleneck) bool {
	return slices.Contains([]string{
		result.BottleneckRowLock, result.BottleneckLock, result.BottleneckDatabaseDistance, result.BottleneckBrokerAlarm,
		result.BottleneckMaxUnacked, result.BottleneckPartitions, result.BottleneckMessageKeys, result.BottleneckSingleActive,
	}, b.Name)
}

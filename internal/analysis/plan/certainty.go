package plan

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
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
		c.Reasons = slices.Insert(c.Reasons, 0, "the plan ignores "+strings.Join(c.Ignored, ", "))
		c.Level = Poor
	case len(c.Reasons) > 0:
		c.Level = Fair
	default:
		c.Level = Good
	}
}

// NoteMachine counts the runs with noisy timings, and adds a caveat if spillway itself was short of CPU in any.
func (c *Certainty) NoteMachine(runs []Throughput) {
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

package compare

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/stats"
	"spillway/internal/result"
)

const allowedBusyWarning = "allowed a busy machine (expect.busy_machine), so their times are unreliable"

// addWarnings adds the warnings that qualify the results.
func (c *Comparison) addWarnings() {
	if warning := c.TooFewRunsText(); warning != "" {
		c.Warnings = append(c.Warnings, warning)
	}
	if warning := c.EndDifference(); warning != "" {
		c.Warnings = append(c.Warnings, warning)
	}
	for _, d := range c.Environments {
		c.Warnings = append(c.Warnings, "the environments differ in "+d.String())
	}
	for _, s := range []Side{c.A, c.B} {
		if strict := slices.DeleteFunc(slices.Clone(s.Runs), allowsBusyMachine); len(strict) < len(s.Runs) {
			c.Warnings = append(c.Warnings, fmt.Sprintf("%d of %d runs of %s %s", len(s.Runs)-len(strict), len(s.Runs), s.Name, allowedBusyWarning))
		}
		if behind := producerBehind(s.Runs); behind > 0 {
			c.Warnings = append(c.Warnings, fmt.Sprintf("the producer fell behind in %d of %d runs of %s, so those do not show what the consumers can do",
				behind, len(s.Runs), s.Name))
		}
	}
	c.Warnings = append(c.Warnings, c.bimodalWarnings()...)
	c.warnOfDrift()
}

// producerBehind counts the runs whose consumers kept up, but only with less than the offered load.
func producerBehind(runs []*result.Result) (n int) {
	for _, r := range runs {
		if r.Signals.FellBehind == result.BehindProducer {
			n++
		}
	}
	return n
}

// OwnCostPrefix is the path prefix of spillway's own resource use.
const OwnCostPrefix = "process."

// isIncidental reports whether a metric is spillway's own cost, in runs that measure a user's service.
func (c *Comparison) isIncidental(m Metric) bool {
	return strings.HasPrefix(m.Path, OwnCostPrefix) && c.B.Runs[0].Service != nil
}

// MainWarnings returns the warnings for a screen. It omits those about a busy machine, for which a
// screen has a field of its own, and those about spillway's own cost.
func MainWarnings(warnings []string) []string {
	return slices.DeleteFunc(slices.Clone(warnings), func(w string) bool {
		return strings.HasPrefix(w, busyNote) || strings.HasSuffix(w, allowedBusyWarning) || strings.HasPrefix(w, OwnCostPrefix)
	})
}

// bimodalWarnings describes the metrics whose values form two groups on a side. A median represents
// at most one of the groups.
func (c *Comparison) bimodalWarnings() (out []string) {
	for _, row := range c.Rows {
		for _, side := range []struct {
			side  Side
			modes *stats.Modes
		}{{c.A, row.ModesA}, {c.B, row.ModesB}} {
			if side.modes != nil && !c.isIncidental(row.Metric) {
				out = append(out, fmt.Sprintf("%s of %s: %s", row.Metric.Path, side.side.Name, BimodalText(*side.modes)))
			}
		}
	}
	return out
}

// BimodalText describes the two groups of a bimodal sample.
func BimodalText(p stats.Modes) string {
	return fmt.Sprintf("the runs form two groups, and %d of %d are %.1f times as high as the rest", p.High, p.Low+p.High, p.Ratio)
}

// TooFewRunsText returns "" if there are enough runs for a difference to be significant. Otherwise it
// returns a sentence with the number needed.
func (c *Comparison) TooFewRunsText() string {
	n := len(c.A.Runs)
	m := len(c.B.Runs)
	metrics := c.familySize() // the metrics that are tested together
	if c.Paired {
		if needed := stats.MinPairs(metrics); n < needed {
			return fmt.Sprintf("%s for statistical significance: at least %d are needed", TooFewPairs(n), needed)
		}
		return ""
	}
	if stats.CanDetect(n, m, metrics) {
		return ""
	}
	needed := 1
	for !stats.CanDetect(needed, needed, metrics) {
		needed++
	}
	return fmt.Sprintf("%d and %d runs are too few for statistical significance: at least %d of each are needed", n, m, needed)
}

// MinPairs returns the number of pairs needed for a difference in the metrics to be significant.
func MinPairs(metrics []Metric) int { return stats.MinPairs(largestFamily(metrics)) }

// TooFewPairs returns the phrase "n pairs are too few".
func TooFewPairs(n int) string {
	if n == 1 {
		return "1 pair is too few"
	}
	return fmt.Sprintf("%d pairs are too few", n)
}

func allowsBusyMachine(r *result.Result) bool {
	var p struct {
		Expect struct {
			BusyMachine bool `json:"busy_machine"`
		} `json:"expect"`
	}
	return json.Unmarshal(r.Profile, &p) == nil && p.Expect.BusyMachine
}

// maxDrift is the relative change from the first pair to the last (0.1 is 10 %) above which a
// warning is given. Less is harmless, because the runs of a pair are adjacent in time.
const maxDrift = 0.1

// warnOfDrift warns about metrics of side A that trended during the series, although its settings
// did not change.
func (c *Comparison) warnOfDrift() {
	if !c.Paired || len(c.A.Runs) < MinMeanPairs {
		return
	}
	for _, row := range c.Rows {
		values, missing := row.Metric.Values(c.A.Runs)
		if missing > 0 || row.NoData == NoCommonEnd || c.isIncidental(row.Metric) {
			continue
		}
		x := make([]float64, len(values))
		y := make([]float64, len(values))
		for i, v := range values {
			x[i] = float64(i) / float64(len(values)-1)
			y[i] = math.Log(v)
		}
		if trend := stats.Slope(x, y); trend.Excludes(0) && math.Abs(math.Expm1(trend.Mid)) > maxDrift {
			c.Warnings = append(c.Warnings, fmt.Sprintf("%s of %s drifted by %s from the first pair to the last: the machine's performance was not stable",
				row.Metric.Path, c.A.Name, format.Change(math.Expm1(trend.Mid))))
		}
	}
}

package compare

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/stats"
	"spillway/internal/result"
)

// warn adds what a reader has to know before believing the rows.
func (c *Comparison) warn() {
	if words := c.TooFew(); words != "" {
		c.Warnings = append(c.Warnings, words)
	}
	for _, d := range c.Environments {
		c.Warnings = append(c.Warnings, "the environments differ, "+d.String())
	}
	for _, s := range []Side{c.A, c.B} {
		if calm := slices.DeleteFunc(slices.Clone(s.Runs), onBusyMachine); len(calm) < len(s.Runs) {
			c.Warnings = append(c.Warnings, fmt.Sprintf("%d of %d runs of %s were allowed a busy machine (expect.busy_machine): their times are not to be trusted",
				len(s.Runs)-len(calm), len(s.Runs), s.Name))
		}
	}
	c.Warnings = append(c.Warnings, c.groups()...)
	c.warnOfDrift()
}

// groups names the sides whose runs fall into two groups: a median stands for one of them at most.
func (c *Comparison) groups() (out []string) {
	for _, row := range c.Rows {
		for _, side := range []struct {
			of    Side
			parts *stats.Parts
		}{{c.A, row.SplitA}, {c.B, row.SplitB}} {
			if side.parts != nil {
				out = append(out, fmt.Sprintf("%s of %s: %s", row.Metric.Path, side.of.Name, Groups(*side.parts)))
			}
		}
	}
	return out
}

// Groups says into which groups the runs of a side fall.
func Groups(p stats.Parts) string {
	return fmt.Sprintf("%d of %d runs have %.1f times as much as the others, so something happens in a part of them only", p.High, p.Low+p.High, p.Ratio)
}

// TooFew says that with so few runs no difference, however large, could be told from chance, and how many it takes; "" with
// enough.
func (c *Comparison) TooFew() string {
	n, m, metrics := len(c.A.Runs), len(c.B.Runs), c.most()
	if c.Paired {
		if least := stats.MinPairs(metrics); n < least {
			return fmt.Sprintf("%s to rule out chance: at least %d are needed", TooFewPairs(n), least)
		}
		return ""
	}
	if stats.CanTell(n, m, metrics) {
		return ""
	}
	least := 1
	for !stats.CanTell(least, least, metrics) {
		least++
	}
	return fmt.Sprintf("%d and %d runs are too few to rule out chance: at least %d of each are needed", n, m, least)
}

// MinPairs returns the number of pairs from which a difference in the metrics can be told from chance.
func MinPairs(metrics []Metric) int {
	counted := 0
	for _, m := range metrics {
		if m.Counted {
			counted++
		}
	}
	return stats.MinPairs(max(counted, len(metrics)-counted))
}

// TooFewPairs says that so many are.
func TooFewPairs(n int) string {
	if n == 1 {
		return "1 pair is too few"
	}
	return fmt.Sprintf("%d pairs are too few", n)
}

func onBusyMachine(r *result.Result) bool {
	var p struct {
		Expect struct {
			BusyMachine bool `json:"busy_machine"`
		} `json:"expect"`
	}
	return json.Unmarshal(r.Profile, &p) == nil && p.Expect.BusyMachine
}

// drifted is the change of a metric over a series of pairs, by its trend, that is worth a word: what is compared is next to each
// other in time, so that less does no harm.
const drifted = 0.1

// warnOfDrift tells of metrics that went one way while the pairs were run, on side A, which is the same all the time.
func (c *Comparison) warnOfDrift() {
	if !c.Paired {
		return
	}
	for _, row := range c.Rows {
		values, missing := row.Metric.Values(c.A.Runs)
		if missing > 0 {
			continue
		}
		x, y := make([]float64, len(values)), make([]float64, len(values))
		for i, v := range values {
			x[i], y[i] = float64(i)/float64(len(values)-1), math.Log(v)
		}
		if trend := stats.Slope(x, y); trend.Excludes(0) && math.Abs(math.Expm1(trend.Mid)) > drifted {
			c.Warnings = append(c.Warnings, fmt.Sprintf("%s of %s changed by %s from the first pair to the last: the machine was not the same all the time",
				row.Metric.Path, c.A.Name, Percent(math.Expm1(trend.Mid))))
		}
	}
}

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

// Warning qualifies the results of a comparison.
type Warning struct {
	Topic Topic  `json:"topic,omitempty"`
	Text  string `json:"text"`
}

// Topic is what a warning is about. An answer leaves out the topics that it covers elsewhere.
type Topic string

// Topics of warnings.
const (
	OfResults     Topic = ""             // anything but the following
	OfTooFewRuns  Topic = "too_few_runs" // for the rank-based test, on which only the compare command relies
	OfBusyMachine Topic = "busy_machine" // a screen has a field of its own for this
	OfOwnCost     Topic = "own_cost"     // a metric of spillway's own resource use
)

// Warnings is a list of warnings, in the order in which they are shown.
type Warnings []Warning

// TextsWithout returns the texts of the warnings that have none of the topics. It never returns nil.
func (warnings Warnings) TextsWithout(topics ...Topic) []string {
	texts := []string{}
	for _, w := range warnings {
		if !slices.Contains(topics, w.Topic) {
			texts = append(texts, w.Text)
		}
	}
	return texts
}

// Main returns the texts for the screen of a gate or a sweep.
func (warnings Warnings) Main() []string {
	return warnings.TextsWithout(OfTooFewRuns, OfBusyMachine, OfOwnCost)
}

// Addf appends a warning, unless its text is empty.
func (warnings *Warnings) Addf(topic Topic, format string, args ...any) {
	if text := fmt.Sprintf(format, args...); text != "" {
		*warnings = append(*warnings, Warning{Topic: topic, Text: text})
	}
}

// addWarnings adds the warnings that qualify the results.
func (c *Comparison) addWarnings() {
	c.Warnings.Addf(OfTooFewRuns, "%s", c.TooFewRunsText())
	c.Warnings.Addf(OfResults, "%s", c.EndDifference())
	for _, d := range c.Environments {
		c.Warnings.Addf(OfResults, "the environments differ in %s", d.String())
	}
	for _, s := range []Side{c.A, c.B} {
		if strict := slices.DeleteFunc(slices.Clone(s.Runs), allowsBusyMachine); len(strict) < len(s.Runs) {
			c.Warnings.Addf(OfBusyMachine, "%d of %d runs of %s allowed a busy machine (expect.busy_machine), so their times are unreliable",
				len(s.Runs)-len(strict), len(s.Runs), s.Name)
		}
		if behind := producerBehind(s.Runs); behind > 0 {
			c.Warnings.Addf(OfResults, "the producer fell behind in %d of %d runs of %s, so those do not show what the consumers can do",
				behind, len(s.Runs), s.Name)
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

// Topic returns the topic of a warning about the metric.
func (m Metric) Topic() Topic {
	if strings.HasPrefix(m.Path, OwnCostPrefix) {
		return OfOwnCost
	}
	return OfResults
}

// bimodalWarnings describes the metrics whose values form two groups on a side. A median represents
// at most one of the groups.
func (c *Comparison) bimodalWarnings() (warnings Warnings) {
	warn := func(m Metric, side Side, modes *stats.Modes) {
		if modes != nil && !c.isIncidental(m) {
			warnings.Addf(m.Topic(), "%s of %s: %s", result.NameOf(m.Path), side.Name, BimodalText(*modes))
		}
	}
	for _, row := range c.Rows {
		warn(row.Metric, c.A, row.ModesA)
		warn(row.Metric, c.B, row.ModesB)
	}
	return warnings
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
		if missing > 0 || row.LacksCommonEnd || c.isIncidental(row.Metric) {
			continue
		}
		x := make([]float64, len(values))
		y := make([]float64, len(values))
		for i, v := range values {
			x[i] = float64(i) / float64(len(values)-1)
			y[i] = math.Log(v)
		}
		// x runs from 0 to 1 and y is a logarithm, so e^slope - 1 is the relative change over the whole series.
		if trend := stats.Slope(x, y); trend.Excludes(0) && math.Abs(math.Expm1(trend.Mid)) > maxDrift {
			c.Warnings.Addf(row.Metric.Topic(), "%s of %s drifted by %s from the first pair to the last: the machine's performance was not stable",
				result.NameOf(row.Metric.Path), c.A.Name, format.Change(math.Expm1(trend.Mid)))
		}
	}
}

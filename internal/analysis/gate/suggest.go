package gate

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/analysis/format"
)

// This file suggests the trailers that would make a gate pass.

// trailerName returns the name by which a trailer accepts the check, or "" if none can.
func (c *Check) trailerName() string {
	switch {
	case c.difference != nil:
		return c.difference.label
	case c.Name == checkCapacity:
		return c.Name
	case c.isMetric() && c.isSlowdown(): // a trailer may name it even if it is no worse
		return c.Name
	default:
		return ""
	}
}

// relativeAmount converts Worse or Allowed to a share of the baseline's value.
func (c *Check) relativeAmount(share float64) float64 {
	if c.isCostOrTail() {
		return share * c.scale / c.Row.A
	}
	return c.shareOfBaseline(share)
}

// absoluteAmount converts Worse or Allowed to the metric's unit.
func (c *Check) absoluteAmount(share float64) float64 {
	switch {
	case c.isCostOrTail():
		return share * c.scale
	case c.Row.A == 0: // from a baseline of 0, the increase is the candidate's whole value
		return c.Row.B
	default:
		return c.shareOfBaseline(share) * c.Row.A
	}
}

// outcomeMargin is the margin of a suggested bound in standard errors, since the next gate has other messages.
const outcomeMargin = 2.5

// suggestedTrailer returns a trailer that accepts the change of a check, and little more.
func (c *Check) suggestedTrailer() string {
	if c.isValue || c.isScenario {
		return fmt.Sprintf("%s: %s; REASON", AllowTrailer, c.trailerName())
	}
	bound, relative := c.suggestedBound()
	return fmt.Sprintf("%s: %s by %s; REASON", AllowTrailer, c.trailerName(), boundText(roundedUp(bound), relative))
}

// suggestedBound returns the measured change plus its noise. The bound is a share if relative is true, and
// otherwise in the metric's unit.
func (c *Check) suggestedBound() (bound float64, relative bool) {
	switch {
	case c.outcome != nil:
		return c.outcome.shareBound(outcomeMargin), true
	case c.Name == checkCapacity, c.isPredicted:
		return 1 - (1-c.difference.share)/(1+c.difference.noise), true
	}
	// A count, such as statements per message, depends little on the machine, so its bound is in its own unit. So is
	// that of a metric whose baseline is 0. Its usual limit stands in for the noise, which two pairs cannot show.
	countsWork := strings.HasPrefix(c.Name, "work.") && !strings.Contains(c.Name, "seconds")
	isCount := countsWork || c.Name == pathDeliveries
	if isCount || c.Row.A <= 0 {
		return c.absoluteAmount(c.Worse) + c.absoluteAmount(c.Allowed), false
	}
	change := c.relativeAmount(c.Worse)
	if c.Row.Metric.HigherIsBetter() {
		return 1 - (1-change)/(1+noiseOf(c.Row)), true
	}
	return (1+change)*(1+noiseOf(c.Row)) - 1, true // a time that has doubled, with a noise of 5 %, gets 110 %
}

// roundedUp rounds x up to two significant digits, but ignores a small excess: 1.53 becomes 1.6, and 1.51 becomes 1.5.
// Messages that are in progress when a measurement starts or ends cause such an excess in an otherwise exact count.
func roundedUp(x float64) float64 {
	if x <= 0 {
		return 0
	}
	unit := math.Pow10(int(math.Floor(math.Log10(x))) - 1)
	const slack = 0.2 // of the last digit
	return math.Ceil(x/unit-slack) * unit
}

func boundText(bound float64, relative bool) string {
	suffix := ""
	if relative {
		bound *= 100
		suffix = "%"
	}
	short, _ := strconv.ParseFloat(strconv.FormatFloat(bound, 'g', 10, 64), 64) // 7.000000000000001 becomes 7
	return format.Exact(short) + suffix
}

// boundedTrailers returns the trailers that would make the gate pass, or nil if a failure would
// remain. It also suggests a trailer for each cost that has not failed yet but exceeded its limit
// in every pair, since a longer gate would fail it.
func (r *Report) boundedTrailers() (lines []string) {
	if r.Status != Fail && !r.StaysUndecided() && !slices.ContainsFunc(r.Checks, isUnprovenLoss) {
		return nil
	}
	for _, c := range r.Checks {
		switch {
		case c.trailerName() != "" && c.needsTrailer():
			lines = append(lines, c.suggestedTrailer())
		case c.Status == Fail:
			return nil
		}
	}
	return lines
}

// needsTrailer reports whether the check blocks the change, or would do so after more pairs.
func (c *Check) needsTrailer() bool {
	switch {
	case c.Status == Fail, isUnprovenLoss(*c):
		return true
	case !c.isMetric():
		return c.Status == Undecided && c.Final // more pairs would leave it undecided
	default:
		return c.Status != Accepted && c.Status != Info && c.hasData() && c.leastWorse() > c.Allowed
	}
}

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
	case c.Row != nil && c.isSlowdown(), c.Name == checkCapacity:
		return c.Name
	default:
		return ""
	}
}

// relativeAmount converts Worse or Allowed to a share of the baseline's value.
func (c *Check) relativeAmount(share float64) float64 {
	if c.scale > 0 {
		return share * c.scale / c.Row.A
	}
	return c.shareOfBaseline(share)
}

// absoluteAmount converts Worse or Allowed to the metric's unit.
func (c *Check) absoluteAmount(share float64) float64 {
	switch {
	case c.scale > 0:
		return share * c.scale
	case c.Row.A == 0:
		return c.Row.B
	default:
		return c.shareOfBaseline(share) * c.Row.A
	}
}

// Margins of a suggested bound, which must hold in the next gate too.
const (
	timeMargin    = 0.25 // of the candidate's value, for what depends on the machine
	outcomeMargin = 2.5  // standard errors, since the next gate has other messages
)

// suggestedTrailer returns a trailer that accepts the change of a check, and little more.
func (c *Check) suggestedTrailer() string {
	if c.isValue() {
		return fmt.Sprintf("%s: %s; REASON", AllowTrailer, c.trailerName())
	}
	bound, relative := c.suggestedBound()
	return fmt.Sprintf("%s: %s by %s; REASON", AllowTrailer, c.trailerName(), boundText(roundedUp(bound), relative))
}

// suggestedBound returns the measured change plus a margin. The bound is a share if relative is true, and
// otherwise in the metric's unit.
func (c *Check) suggestedBound() (bound float64, relative bool) {
	switch {
	case c.outcome != nil:
		return c.outcome.shareBound(outcomeMargin), true
	case c.Name == checkCapacity:
		return c.difference.share + timeMargin*(1-c.difference.share), true
	}
	countsWork := strings.HasPrefix(c.Name, "work.") && !strings.Contains(c.Name, "seconds")
	relative = !countsWork && c.Name != pathDeliveries && c.Row.A > 0
	if !relative {
		return c.absoluteAmount(c.Worse) + c.absoluteAmount(c.Allowed), false
	}
	change := c.relativeAmount(c.Worse)
	margin := c.relativeAmount(c.Allowed)
	if !c.Row.Metric.HigherIsBetter() {
		margin = max(margin, timeMargin*(1+change))
	}
	return change + margin, true
}

// roundedUp returns x with two significant digits.
func roundedUp(x float64) float64 {
	if x <= 0 {
		return 0
	}
	unit := math.Pow10(int(math.Floor(math.Log10(x))) - 1)
	const slack = 0.2 // of the last digit, for the error that messages in progress cause
	return math.Ceil(x/unit-slack) * unit
}

func boundText(bound float64, relative bool) string {
	suffix := ""
	if relative {
		bound *= 100
		suffix = "%"
	}
	short, _ := strconv.ParseFloat(strconv.FormatFloat(bound, 'g', 10, 64), 64) // without the error of binary fractions
	return format.Exact(short) + suffix
}

// boundedTrailers returns the trailers that would make the gate pass, or nil if a failure would
// remain. It also suggests a trailer for each cost that has not failed yet but exceeded its limit
// in every pair, since a longer gate would fail it.
func (r *Report) boundedTrailers() (lines []string) {
	if r.Status != Fail && !r.StaysUndecided() {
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

func (c *Check) needsTrailer() bool {
	switch {
	case c.Status == Fail:
		return true
	case c.Row == nil:
		return c.Status == Undecided && c.Conclusive
	default:
		return c.Status != Accepted && c.Status != Info && c.isAlwaysBeyondLimit()
	}
}

// isAlwaysBeyondLimit reports whether every pair has exceeded the limit of a metric.
func (c *Check) isAlwaysBeyondLimit() bool {
	if c.Row.NoData != "" || c.Worse <= c.Allowed || len(c.Row.Ratios) == 0 {
		return false
	}
	increases := pairIncreases(c.Row)
	if c.Row.Metric.HigherIsBetter() {
		return -slices.Max(increases) > c.absoluteAmount(c.Allowed)
	}
	return slices.Min(increases) > c.absoluteAmount(c.Allowed)
}

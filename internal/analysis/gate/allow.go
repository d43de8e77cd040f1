package gate

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/result"
)

// AllowTrailer is the key of the commit trailer that accepts the change of one cost or outcome, up
// to a bound.
const AllowTrailer = "Spillway-Allow"

// Trailer is the value of a commit trailer.
type Trailer struct{ Value, Commit string }

func (t Trailer) String() string { return fmt.Sprintf("%s (commit %s)", t.Value, t.Commit) }

// allowance is a parsed AllowTrailer.
type allowance struct {
	Trailer

	name       string  // the path of a metric, or the label of an outcome
	bound      float64 // the largest change
	isRelative bool    // bound is a share of the baseline's value or, for an outcome, of all messages
}

// allowSyntax matches "NAME by BOUND", which a reason may follow.
var allowSyntax = regexp.MustCompile(`^(\S.*?)\s+by\s+\+?(\d+(?:\.\d+)?)\s*(%?)(?:\s*[;:]|,\s|\s*$)`)

func parseAllowance(t Trailer) (allowance, bool) {
	match := allowSyntax.FindStringSubmatch(t.Value)
	if match == nil {
		return allowance{}, false
	}
	bound, err := strconv.ParseFloat(match[2], 64)
	a := allowance{Trailer: t, name: match[1], bound: bound, isRelative: match[3] != ""}
	if a.isRelative {
		a.bound /= 100
	}
	return a, err == nil
}

// applyAllowances applies the trailers, which must be ordered newest first. If several name the
// same check, only the newest counts.
func (r *Report) applyAllowances(trailers []Trailer) {
	var names []string
	for _, t := range trailers {
		a, ok := parseAllowance(t)
		if !ok {
			r.ignoreTrailer(t, `it must read "NAME by BOUND; REASON"`)
		}
		if !ok || slices.Contains(names, a.name) {
			continue
		}
		names = append(names, a.name)
		i := slices.IndexFunc(r.Checks, func(c Check) bool { return c.trailerName() == a.name })
		switch {
		case i < 0:
			r.ignoreTrailer(t, "it names no cost, and no outcome that is worse")
		case r.Checks[i].IsOutcome() && !a.isRelative:
			r.ignoreTrailer(t, "the bound of an outcome is a percentage of the messages")
		case r.Checks[i].applyAllowance(a):
			r.AcceptedFor = append(r.AcceptedFor, t.String())
		}
	}
}

func (r *Report) ignoreTrailer(t Trailer, why string) {
	r.ignoredTrailers = append(r.ignoredTrailers, fmt.Sprintf("%s: %s has no effect: %s", AllowTrailer, t, why))
}

// trailerName returns the name by which a trailer accepts the check, or "" if none can.
func (c *Check) trailerName() string {
	switch {
	case c.IsOutcome() && c.Status != Info && c.outcome.share > 0:
		return c.outcome.outcomeLabel()
	case c.Row != nil && c.isSlowdown():
		return c.Name
	default:
		return ""
	}
}

// applyAllowance accepts a change that is within a bound, and reports whether it has.
func (c *Check) applyAllowance(a allowance) bool {
	if c.Status != Fail && c.Status != Undecided && (c.Status != Unknown || c.Row.NoData != "" || c.Worse <= c.Allowed) {
		return false
	}
	if c.worseningAmount(a.isRelative) <= a.bound {
		c.Status = Accepted
		c.Conclusive = true
		c.proven = false
		c.bound = a.bound
		return true
	}
	c.Reason += ", which is more than the trailer's " + boundText(a.bound, a.isRelative)
	const standardErrors = 2
	// The excess is within chance, so further pairs with other messages may come within the bound.
	if c.IsOutcome() && c.Status == Fail && c.outcome.shareBound(-standardErrors) <= a.bound {
		c.Conclusive = false
	}
	return false
}

// worseningAmount returns by how much the candidate is worse: as a share, or in the metric's unit.
func (c *Check) worseningAmount(relative bool) float64 {
	if c.IsOutcome() {
		return c.outcome.share
	}
	return c.amountOf(c.Worse, relative)
}

// amountOf converts Worse or Allowed to a share of the baseline's value, or to the metric's unit.
func (c *Check) amountOf(share float64, relative bool) float64 {
	switch {
	case c.scale > 0 && relative:
		return share * c.scale / c.Row.A
	case c.scale > 0:
		return share * c.scale
	case relative:
		return c.shareOfBaseline(share)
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
	isCount := strings.HasPrefix(c.Name, "work.") && !strings.Contains(c.Name, "seconds") || c.Name == pathDeliveries
	relative := c.IsOutcome() || !isCount && c.Row.A > 0
	var bound float64
	switch change := c.worseningAmount(relative); {
	case c.IsOutcome():
		bound = c.outcome.shareBound(outcomeMargin)
	case relative && !c.Row.Metric.HigherIsBetter():
		bound = change + max(c.amountOf(c.Allowed, true), timeMargin*(1+change))
	default:
		bound = change + c.amountOf(c.Allowed, relative)
	}
	return fmt.Sprintf("%s: %s by %s; REASON", AllowTrailer, c.trailerName(), boundText(roundedUp(bound), relative))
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
		case c.Status == Fail && !r.followsFromParking(&c):
			return nil
		}
	}
	return lines
}

func (c *Check) needsTrailer() bool {
	if c.IsOutcome() {
		return c.Status == Fail || c.Status == Undecided && c.Conclusive
	}
	return c.Status == Fail || c.Status != Accepted && c.Status != Info && c.isAlwaysBeyondLimit()
}

// isAlwaysBeyondLimit reports whether every pair has exceeded the limit of a metric.
func (c *Check) isAlwaysBeyondLimit() bool {
	if c.Row.NoData != "" || c.Worse <= c.Allowed || len(c.Row.Ratios) == 0 {
		return false
	}
	increases := pairIncreases(c.Row)
	if c.Row.Metric.HigherIsBetter() {
		return -slices.Max(increases) > c.amountOf(c.Allowed, false)
	}
	return slices.Min(increases) > c.amountOf(c.Allowed, false)
}

// followsFromParking reports whether c is the runs' own check of parked messages, and merely
// repeats what the check of the outcome "parked" says.
func (r *Report) followsFromParking(c *Check) bool {
	return c.Name == result.CheckParking && slices.ContainsFunc(r.Checks, func(c Check) bool { return c.IsOutcome() && c.outcome.kind == result.OutcomeParked })
}

// parkedOnPurpose returns the share of the messages that a trailer allows the candidate to park.
func (r *Report) parkedOnPurpose() float64 {
	for _, c := range r.Checks {
		if c.IsOutcome() && c.outcome.kind == result.OutcomeParked {
			return c.bound
		}
	}
	return 0
}

// skippedOnPurpose returns the share of the messages that the candidate newly parks or lets vanish,
// depending on kind, if that outcome was accepted or is only a note. Otherwise it returns 0.
func (r *Report) skippedOnPurpose(kind result.OutcomeKind) float64 {
	for _, c := range r.Checks {
		if c.IsOutcome() && c.outcome.kind == kind && (c.Status == Accepted || c.Status == Info) {
			return c.outcome.share
		}
	}
	return 0
}

// excuseSkipped keeps the consequences of messages that are parked or skipped on purpose from
// failing the gate. There are three: a lower goodput, the runs' own check of parked messages, and
// the checks that a run cannot make without a commit for each message.
func (r *Report) excuseSkipped() {
	parked := r.skippedOnPurpose(result.OutcomeParked)
	vanished := r.skippedOnPurpose(result.OutcomeVanished)
	for i := range r.Checks {
		switch c := &r.Checks[i]; {
		case parked+vanished > 0 && c.Name == pathGoodput && c.Row != nil && c.Row.NoData == "" && (1+c.Worse)*(1-parked-vanished) <= 1+c.Allowed:
			c.Status = Pass
			c.markInfo("")
		case parked > 0 && c.Name == result.CheckParking:
			c.markInfo("the trailer accepts that")
		case vanished > 0 && c.Status == Invalid && c.isUnchecked:
			c.Status = Unknown
		}
	}
}

package gate

import "slices"

// This file has the gate's rule: what the base did for a message, the change must still do, unless a trailer accepts
// the difference. The other files collect the differences, or put them into words.

// difference is one way in which the change differs from the base.
type difference struct {
	harm     harm
	evidence evidence
	label    string  // its name in an AllowTrailer; "" if none accepts it
	share    float64 // its size, as a share of the messages or of the base's value
	amount   float64 // for a metric, its size in the metric's unit
	// isMeasured is set for a metric or a threshold, which needs valid runs. Other differences count in any run.
	isMeasured  bool
	isClearLoss bool    // by the rule in loss.go
	noise       float64 // for the capacity, see noiseOf
}

// harm is what a difference means, if it is real.
type harm uint8

const (
	harmless  harm = iota // an addition, an improvement, or what follows from an accepted difference
	slowdown              // a time, a cost or the capacity
	behaviour             // anything else that the service does differently, such as an outcome, a value or a crash
	brokenGuarantee
)

// evidence is how well a difference is established.
type evidence uint8

const (
	incomparable evidence = iota // one side could not be observed
	inBaseToo                    // the base has the same defect
	unrepeated                   // chance, noise or the order of the commits may explain it
	suspected                    // it is neither proven nor explained
	proven
)

// statusOf returns the status that the gate's rule gives a difference. The first case wins.
func statusOf(d *difference, t *trailers) Status {
	switch {
	case d.harm == harmless:
		return Info
	case d.evidence == incomparable:
		return Unknown
	case d.evidence == inBaseToo:
		return Known
	case t.accept(d):
		return Accepted
	case d.evidence == unrepeated:
		return Unknown
	case d.evidence == suspected:
		return Undecided
	case d.harm == brokenGuarantee:
		return Broken
	default:
		return Fail
	}
}

// judged returns a copy of the checks, in which statusOf has set the status of each check that has a difference.
func judged(t *trailers, checks ...Check) []Check {
	checks = slices.Clone(checks)
	for i := range checks {
		if c := &checks[i]; c.difference != nil {
			c.Status = statusOf(c.difference, t)
			c.Final = c.Final || c.Status == Accepted || c.Status == Info
		}
	}
	return checks
}

// worstStatus returns the most severe status of the checks. A proven defect fails the gate even if
// the runs are invalid.
func worstStatus(checks []Check) Status {
	weight := 0
	for _, c := range checks {
		weight = max(weight, slices.Index(statusOrder, c.Status))
	}
	if statusOrder[weight] == Invalid && slices.ContainsFunc(checks, isDefect) {
		return Fail
	}
	return statusOrder[weight]
}

// isBehaviour reports whether the check is a difference in anything but a metric or a threshold.
func (c *Check) isBehaviour() bool { return c.difference != nil && !c.difference.isMeasured }

func isDefect(c Check) bool {
	hasFailed := c.Status == Fail || c.Status == Broken
	return c.isBehaviour() && hasFailed
}

// withDifferences adds a difference to each metric and threshold that its statistical test has found worse. The
// test's status becomes the evidence, from which statusOf later derives the final status, with the trailers in view.
// skipped is the share of the messages that the change parks or ignores on purpose, which lowers its goodput.
func withDifferences(checks []Check, skipped float64) []Check {
	for i := range checks {
		c := &checks[i]
		d := &difference{harm: behaviour, label: c.trailerName(), isMeasured: true}
		if c.isSlowdown() {
			d.harm = slowdown
		}
		hasData := c.hasData()
		if hasData {
			d.share = c.relativeAmount(c.Worse)
			d.amount = c.absoluteAmount(c.Worse)
			d.isClearLoss = c.hasClearLoss()
		}
		switch {
		case hasData && c.isExplainedBy(skipped):
			d.harm = harmless
			c.Reason = ""
		case c.Status == Fail:
			d.evidence = proven
		case c.Status == Undecided:
			d.evidence = suspected
		case c.Status == Unknown && hasData && c.Worse > c.Allowed:
			d.evidence = unrepeated
		default:
			continue // it is not known to be worse, and keeps its status
		}
		c.difference = d
	}
	return checks
}

// isExplainedBy reports whether the check is the goodput, and would be within its limit if the skipped share of
// the messages had been applied. Skipping 20 % makes the goodput worse by 0.25, and 1.25 * 0.8 = 1 undoes that.
func (c *Check) isExplainedBy(skipped float64) bool {
	return skipped > 0 && c.Name == pathGoodput && (1+c.Worse)*(1-skipped) <= 1+c.Allowed
}

package trial

import (
	"strings"

	"spillway/internal/result"
)

// This file judges a service that only counts its messages. No row names one, so a drill compares the totals.

// equalCounters returns the counters that equal those of a reference run, if they are all that shows a loss, or "".
func (t *Trial) equalCounters() string {
	c := t.Result.Commits()
	equalsReference := c != nil && c.Equal != nil
	if !equalsReference || t.isProducer() || !t.Result.Observed.Lacks(result.SeeEffects) {
		return ""
	}
	return result.Plain(strings.Join(c.Equal.Counters, ", "))
}

// checkLoss names the limit of equal counters, in place of the advice to make each message known.
func (t *Trial) checkLoss(c result.Check) result.Check {
	if counters := t.equalCounters(); c.Status == result.CheckUnknown && counters != "" {
		return c.With(result.CheckUnknown, "no commit names a message, so only the total of %s was compared, in which a loss and a duplicate could cancel out", counters)
	}
	return c
}

package builtin

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/queueing"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// findCeiling sets Ceiling and Curve if a run without faults saturated a server. Other runs give
// only a lower bound of the servers' limit.
func (c *Calibration) findCeiling() {
	for _, t := range c.throughputs {
		if t.Result.Bottleneck.ServerSaturated() && len(t.Result.Faults) == 0 {
			c.Ceiling = max(c.Ceiling, t.Rate)
		}
	}

	// Either no run saturated a server, or another run was clearly faster than those that did.
	if c.MaxRate > (1+plan.MinMargin)*c.Ceiling {
		c.Ceiling = 0
		return
	}

	c.Ceiling = c.MaxRate
	c.fitCurve()
}

// fitCurve fits throughput against handler count, using the runs that were limited by handlers or
// servers.
func (c *Calibration) fitCurve() {
	var points []queueing.Point
	for _, t := range c.throughputs {
		bottleneck := t.Result.Bottleneck
		workers := &t.Profile.Workers
		lacksHandlers := bottleneck.Identified() && bottleneck.Name == result.BottleneckConcurrency

		limited := bottleneck.ServerSaturated() || lacksHandlers
		isComparable := workers.Service.Slots == 0 && t.Profile.Network == c.throughputs[0].Profile.Network
		if !limited || !t.Backlogged || !isComparable {
			continue
		}

		if len(points) == 0 {
			c.curveWorkTime = meanWorkTime(t.Profile)
		}

		if !similarWorkTime(meanWorkTime(t.Profile), c.curveWorkTime) {
			return
		}

		points = append(points, queueing.Point{Concurrency: float64(t.Profile.TotalHandlers()), Throughput: t.Rate})
	}

	if curve, err := queueing.FitUSL(points); err == nil {
		c.Curve = &curve
	}
}

// cappedAtMaxRate returns a calibration whose servers saturate at the highest measured rate.
func (c *Calibration) cappedAtMaxRate() *Calibration {
	out := *c
	out.Ceiling = c.MaxRate
	out.ceilingIsLowerBound = true
	return &out
}

// hasMeasuredCeiling reports whether Ceiling is the measured limit of broker and database rather than a
// lower bound.
func (c *Calibration) hasMeasuredCeiling() bool { return c.Ceiling > 0 && !c.ceilingIsLowerBound }

// ceilingFor returns the servers' maximum messages per second for the handlers of a profile, or 0 if unknown.
//
// The curve is capped at the highest measured rate, because a curve fitted to uncontended handlers
// is unbounded. It applies only to handlers with about the same work time as those it was fitted
// to.
func (c *Calibration) ceilingFor(p *profile.Profile) float64 {
	if c.Curve == nil || !similarWorkTime(meanWorkTime(p), c.curveWorkTime) {
		return c.Ceiling
	}
	queues := max(1, c.queues)
	limit := c.Curve.Throughput(float64(p.TotalHandlers()*queues)) / float64(queues)
	if c.Ceiling > 0 {
		return min(limit, c.Ceiling)
	}
	return limit
}

// workTolerance is the relative difference up to which two mean work times count as equal.
const workTolerance = 0.05

// similarWorkTime reports whether two mean work times, in seconds, count as equal. A difference of
// up to one millisecond always does, since it is within the noise of the database time.
func similarWorkTime(a, b float64) bool {
	return math.Abs(a-b) <= max(workTolerance*max(a, b), time.Millisecond.Seconds())
}

// isUntestedRate reports whether it is unknown if one broker and database can sustain rate: no run
// reached that rate, and none showed their limit.
func (c *Calibration) isUntestedRate(rate float64) bool {
	return !c.hasMeasuredCeiling() && rate > plan.RateTolerance*c.MaxRate
}

// untestedReason explains that a plan needs more throughput than any run reached.
func (c *Calibration) untestedReason() string {
	fastest := slices.MaxFunc(c.throughputs, func(a, b plan.Throughput) int { return cmp.Compare(a.Rate, b.Rate) })
	return fmt.Sprintf("the plan needs more than %s from one broker and database, the highest rate that any run reached (%s)",
		format.Rate(c.MaxRate), plan.BottleneckText(fastest.Result.Bottleneck))
}

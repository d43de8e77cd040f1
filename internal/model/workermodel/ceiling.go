package workermodel

import (
	"math"
	"time"

	"spillway/internal/model"
	"spillway/internal/model/queueing"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// findCeiling sets Ceiling and Curve if a run without faults saturated a server. Other runs give
// only a lower bound of the servers' limit.
func (c *Calibration) findCeiling() {
	for _, t := range c.Throughputs {
		if t.Result.Bottleneck.ServerSaturated() && len(t.Result.Faults) == 0 {
			c.Ceiling = max(c.Ceiling, t.Rate)
		}
	}

	// Either no run saturated a server, or another run was clearly faster than those that did.
	if c.MaxRate > (1+model.MinMargin)*c.Ceiling {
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
	for _, t := range c.Throughputs {
		bottleneck := t.Result.Bottleneck
		workers := &t.Profile.Workers
		lacksHandlers := bottleneck.Identified() && bottleneck.Name == result.BottleneckConcurrency

		limited := bottleneck.ServerSaturated() || lacksHandlers
		isComparable := workers.Service.Slots == 0 && t.Profile.Network == c.Throughputs[0].Profile.Network
		if !limited || !t.Backlogged || !isComparable {
			continue
		}

		if len(points) == 0 {
			c.curveWorkTime = MeanWorkTime(t.Profile)
		}

		if !similarWorkTime(MeanWorkTime(t.Profile), c.curveWorkTime) {
			return
		}

		points = append(points, queueing.Point{Concurrency: float64(t.Profile.TotalHandlers()), Throughput: t.Rate})
	}

	if curve, err := queueing.FitUSL(points); err == nil {
		c.Curve = &curve
	}
}

// CappedAtMaxRate returns a calibration whose servers saturate at the highest measured rate.
func (c *Calibration) CappedAtMaxRate() *Calibration {
	out := *c
	out.Ceiling = c.MaxRate
	out.CeilingIsLowerBound = true
	return &out
}

// HasMeasuredCeiling reports whether Ceiling is the measured limit of broker and database rather than a
// lower bound.
func (c *Calibration) HasMeasuredCeiling() bool { return c.Ceiling > 0 && !c.CeilingIsLowerBound }

// ceilingFor returns the servers' maximum messages per second for the handlers of a profile, or 0 if unknown.
//
// The curve is capped at the highest measured rate, because a curve fitted to uncontended handlers
// is unbounded. It applies only to handlers with about the same work time as those it was fitted
// to.
func (c *Calibration) ceilingFor(p *profile.Profile) float64 {
	if c.Curve == nil || !similarWorkTime(MeanWorkTime(p), c.curveWorkTime) {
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

// IsUntestedRate reports whether it is unknown if one broker and database can sustain rate: no run
// reached that rate, and none showed their limit.
func (c *Calibration) IsUntestedRate(rate float64) bool {
	return !c.HasMeasuredCeiling() && rate > model.RateTolerance*c.MaxRate
}

package monitor

import (
	"math"
	"time"

	"spillway/internal/run/lifecycle"
	"spillway/loadgen/arrival"
)

// offeredRate returns the scheduled rate in msg/s. It is 0 outside the warm-up and load phases, and
// NaN without a schedule.
func offeredRate(shape arrival.Shape, at time.Duration, phase string) float64 {
	switch {
	case shape == nil:
		return math.NaN()
	case phase != lifecycle.PhaseWarmup && phase != lifecycle.PhaseLoad:
		return 0
	default:
		return shape.Rate(at - lifecycle.LeadTime)
	}
}

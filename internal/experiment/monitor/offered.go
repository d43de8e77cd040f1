package monitor

import (
	"math"
	"time"

	"spillway/internal/experiment/part"
	"spillway/loadgen/arrival"
)

// offeredRate is what the shape of the load asks for at an instant of a phase, in messages a second.
func offeredRate(shape arrival.Shape, at time.Duration, phase string) float64 {
	switch {
	case shape == nil:
		return math.NaN()
	case phase != part.PhaseWarmup && phase != part.PhaseLoad:
		return 0
	default:
		return shape.Rate(at - part.LeadTime)
	}
}

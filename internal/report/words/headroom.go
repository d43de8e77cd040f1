package words

import (
	"fmt"
	"math"

	"spillway/internal/result"
)

// Headroom gives the longest outage that a scenario survives or, if it has none, by how much its load may change.
func Headroom(factor, outageSeconds float64) string {
	switch {
	case factor == 0:
		return "none"
	case outageSeconds > 0:
		return result.DurationText(factor*outageSeconds) + " down"
	default:
		return fmt.Sprintf("%+.0f %% load", math.Floor(100*(factor-1)))
	}
}

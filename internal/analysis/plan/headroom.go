package plan

import (
	"math"

	"spillway/internal/model"
)

// Headroom says how much longer the outage of a scenario could be, or else how much higher its load.
type Headroom struct {
	Factor    float64 `json:"factor"`   // the highest that was simulated and met; below 1 for a missed scenario, and 0 if none was
	IsAtLeast bool    `json:"at_least"` // no higher factor was tried
}

// The factors among which FindHeadroom searches, and the ratio at which it stops.
const (
	leastHeadroom     = 0.01
	mostHeadroom      = 10
	headroomPrecision = 1.02
)

// FindHeadroom bisects for the highest factor at which a scenario holds. isMet is its verdict at the factor 1.
func FindHeadroom(s *model.Scenario, isMet bool, holds func(model.Scenario) (bool, error)) (*Headroom, error) {
	found := &Headroom{}
	low, high := leastHeadroom, 1.0
	if isMet {
		low, high = 1, mostHeadroom
		found = &Headroom{Factor: 1, IsAtLeast: true}
	}

	for high > headroomPrecision*low {
		factor := math.Sqrt(low * high)
		switch isMet, err := holds(s.Stressed(factor)); {
		case err != nil:
			return nil, err
		case isMet:
			low = factor
			found.Factor = factor
		default:
			high = factor
			found.IsAtLeast = false
		}
	}
	return found, nil
}

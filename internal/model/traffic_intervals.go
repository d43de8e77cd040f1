package model

import (
	"time"
)

// IntervalTraffic returns traffic in which each of the rates lasts for step. If mean is above 0,
// the traffic is scaled to that mean rate.
func IntervalTraffic(rates []float64, step time.Duration, mean float64) *Traffic {
	t := Traffic{Averaged: true}
	for _, rate := range rates {
		t.Add(rate, step.Seconds())
	}
	if mean > 0 {
		t = t.Times(mean / t.Mean())
	}
	return &t
}

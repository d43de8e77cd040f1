package plan

import (
	"fmt"
	"time"
)

// IntervalTraffic returns traffic in which each of the rates lasts for step. If mean is above 0,
// the traffic is scaled to that mean rate.
func IntervalTraffic(rates []float64, step time.Duration, mean float64) (*Traffic, error) {
	if days := float64(len(rates)) * step.Seconds() / Day.Seconds(); days > float64(maxTrafficSpan/Day) {
		return nil, fmt.Errorf("it lasts %.1f days, and a plan takes at most %d; export the busiest month", days, maxTrafficSpan/Day)
	}
	t := Traffic{Averaged: true}
	for _, rate := range rates {
		t.Add(rate, step.Seconds())
	}
	if mean > 0 {
		t = t.Times(mean / t.Mean())
	}
	return &t, nil
}

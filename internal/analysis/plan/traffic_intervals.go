package plan

import (
	"fmt"
	"time"
)

// IntervalTraffic returns traffic with one rate for each interval of a step. A mean above 0 scales it to that rate.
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

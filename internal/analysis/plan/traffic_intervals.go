package plan

import (
	"fmt"
	"time"
)

// IntervalTraffic returns traffic with one rate for each interval of a step. A mean above 0 scales it to that rate.
func IntervalTraffic(rates []float64, step time.Duration, mean float64) (*Traffic, error) {
	const hoursPerDay = 24
	if hours := float64(len(rates)) * step.Hours(); hours > maxTrafficSpan.Hours() {
		return nil, fmt.Errorf("it lasts %.1f days, and a plan takes at most %.0f; export the busiest month", hours/hoursPerDay, maxTrafficSpan.Hours()/hoursPerDay)
	}
	t := &Traffic{at: make([]float64, len(rates)+1), total: make([]float64, len(rates)+1)}
	for i, rate := range rates {
		t.at[i+1] = t.at[i] + step.Seconds()
		t.total[i+1] = t.total[i] + rate*step.Seconds()
	}
	if mean > 0 {
		factor := mean / t.Mean()
		for i := range t.total {
			t.total[i] *= factor
		}
	}
	return t, nil
}

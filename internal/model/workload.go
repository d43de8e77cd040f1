package model

import (
	"fmt"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/format"
	"spillway/loadgen/arrival"
)

// Workload is the traffic of a request.
type Workload struct {
	Description          string
	Traffic              Traffic
	Arrivals             string
	LatestOutageStart    float64 // second up to which an outage may begin
	RateAfter            float64 // the rate that follows the traffic
	LowestRate, PeakRate float64 // rates of the quietest and the busiest minute
}

// WorkloadOf returns the traffic of a request.
func WorkloadOf(req *Scenario) *Workload {
	w := &Workload{Arrivals: req.Arrivals}
	switch {
	case req.Traffic != nil:
		w.Traffic = *req.Traffic
		if !req.Traffic.Averaged { // recorded arrivals have their own bursts
			w.Arrivals = arrival.Constant
		}
	case req.Day != nil: // two days, since a backlog may last beyond midnight
		for _, level := range slices.Concat(req.Day, req.Day) {
			w.Traffic.Add(level*req.Rate, Day.Seconds()/float64(len(req.Day)))
		}
	case req.Peak == 0:
		w.Traffic = ConstantTraffic(req.Rate, time.Minute)
	default: // a short lead-in at the normal rate, and then the peak
		w.Traffic.Add(req.Rate, max(time.Minute, req.PeakFor/8).Seconds())
		w.Traffic.Add(req.Peak, req.PeakFor.Seconds())
	}

	w.LatestOutageStart = w.Traffic.End()
	w.RateAfter = w.Traffic.Mean()
	w.LowestRate, w.PeakRate = w.Traffic.Extremes()
	switch {
	case req.Traffic != nil && req.Traffic.hardDays > 0:
		w.Description = fmt.Sprintf("the hardest %d d of recorded traffic with up to %s", req.Traffic.hardDays, format.Rate(w.PeakRate))
	case req.Traffic != nil:
		w.Description = fmt.Sprintf("recorded traffic of %s with up to %s", recordingLength(w.LatestOutageStart), format.Rate(w.PeakRate))
	case req.Day != nil:
		w.LatestOutageStart = Day.Seconds()
		w.Description = "a day of up to " + format.Rate(w.PeakRate)
	case req.Peak == 0:
		w.Description = "a load of " + format.Rate(req.Rate)
	default:
		w.RateAfter = req.Rate
		w.PeakRate = req.Peak
		w.Description = fmt.Sprintf("a peak of %s for %s", format.Rate(req.Peak), format.RoundDuration(req.PeakFor.Seconds()))
	}

	return w
}

// recordingLength formats seconds in the largest unit of which they are at least ten.
func recordingLength(s float64) string {
	for _, unit := range []float64{time.Hour.Seconds(), time.Minute.Seconds()} {
		if s >= 10*unit {
			return format.RoundDuration(math.Round(s/unit) * unit)
		}
	}
	return format.RoundDuration(s)
}

// DrainSeconds returns how long a backlog can outlast the traffic, if an outage of the given seconds hits the peak
// rate. capacity is in messages per second.
func (w *Workload) DrainSeconds(capacity, outage float64) float64 {
	const minSpareShare = 0.01 // with less, the drain is too long to simulate
	spare := max(capacity-w.RateAfter, minSpareShare*w.RateAfter)
	return (w.Traffic.BacklogAt(capacity).AtEnd + outage*w.PeakRate) / spare
}

// SpareSeconds returns how long the normal load goes on after the drain that DrainSeconds predicts, in case the
// simulation drains more slowly. It is an eighth of the traffic, such as 3 h after a day.
func (w *Workload) SpareSeconds() float64 { return w.LatestOutageStart / 8 }

// SearchCapacity bisects between low and high for the lowest capacity that is enough. high must be
// enough.
func SearchCapacity(low, high float64, isEnough func(capacity float64) (bool, error)) (float64, error) {
	const precision = 1.002
	for high > precision*low {
		middle := math.Sqrt(low * high)
		enough, err := isEnough(middle)
		if err != nil {
			return 0, err
		}

		if enough {
			high = middle
		} else {
			low = middle
		}
	}

	return high, nil
}

package document

import (
	"slices"
	"time"

	"spillway/internal/result"
)

func durationTicks(span float64) (ticks []tick) {
	unit, name := timeUnit(span)
	for _, at := range newScale([]float64{span / unit}, false).ticks {
		if at*unit <= span {
			ticks = append(ticks, tick{At: percentOf(at * unit / span), Text: result.NumberText(at) + " " + name})
		}
	}
	return ticks
}

// dateTicks returns ticks at round times of day.
func dateTicks(dateAt func(second float64) time.Time, span float64) (ticks []tick) {
	const maxTicks = 4 // more would not fit on a phone
	const day = 24 * time.Hour
	steps := []time.Duration{
		10 * time.Second, time.Minute, 5 * time.Minute, 15 * time.Minute, time.Hour, 3 * time.Hour, 6 * time.Hour,
		day, 2 * day, 7 * day, 28 * day,
	}
	i := slices.IndexFunc(steps, func(step time.Duration) bool { return span <= maxTicks*step.Seconds() })
	if i < 0 {
		return nil
	}

	step := steps[i]
	layout := "15:04"
	switch {
	case step >= day:
		layout = "2 Jan"
	case step < time.Minute:
		layout = time.TimeOnly
	}

	first := dateAt(0)
	round := min(step, day)
	for at := first.Add(round - 1).Truncate(round).Sub(first).Seconds(); at <= span; at += step.Seconds() {
		ticks = append(ticks, tick{At: percentOf(at / span), Text: dateAt(at).Round(time.Second).Format(layout)})
	}
	return ticks
}

// roundDurationsOf returns the ticks of a logarithmic axis of seconds that fit a panel: the lowest, a middle and the highest round one.
func roundDurationsOf(y scale) []float64 {
	round := slices.DeleteFunc([]float64{0.001, 0.01, 0.1, 1, 10, 60, 600, 3600, 10 * 3600, 100 * 3600, 1000 * 3600}, func(at float64) bool {
		return y.position(at) < -0.01 || y.position(at) > 1.01
	})
	if len(round) < 3 {
		return round
	}
	return []float64{round[0], round[len(round)/2], round[len(round)-1]}
}

func briefDurationText(seconds float64) string {
	if seconds > 0 && seconds < 1 {
		return result.NumberText(seconds*1e3) + " ms"
	}
	unit, name := timeUnit(1.5 * seconds)
	return result.NumberText(seconds/unit) + " " + name
}

// endsAndMiddle returns the ticks of a linear axis that fit a panel.
func endsAndMiddle(y scale) []float64 {
	top := y.ticks[len(y.ticks)-1]
	return []float64{0, top / 2, top}
}

// timeUnit returns the largest unit of which a time has at least three.
func timeUnit(seconds float64) (unit float64, name string) {
	switch {
	case seconds >= 3*3600:
		return 3600, "h"
	case seconds >= 3*60:
		return 60, "min"
	default:
		return 1, "s"
	}
}

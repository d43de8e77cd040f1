package main

import (
	"fmt"
	"math"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/settings"
	"spillway/loadgen/arrival"
)

// A mean wait may differ from the ideal by this share, plus this many milliseconds.
const (
	toleranceWait   = 0.2
	toleranceWaitMS = 5
)

// priorityLoad returns two classes at one handler, which they keep busy for 80 % of the time.
func priorityLoad() tappedLoad {
	return tappedLoad{name: "priority", compute: priorityReadings, changes: []string{
		"load={rate: 16, duration: 60s, arrivals: poisson, classes: [{name: urgent, share: 3, priority: 9}, {name: other, share: 7}]}",
		"workers={count: 1, prefetch: 1, service: {mean: 50ms}}",
		"inbox={strategy: statement}",
		"faults=[]",
	}}
}

// priorityReadings compares the mean wait of each class with that in an ideal priority queue, which has the same
// arrivals and the run's mean handler time.
func priorityReadings(r *result.Result, p *profile.Profile) ([]reading, error) {
	shape, err := settings.Shape(&p.Load, nil)
	if err != nil {
		return nil, err
	}
	schedule, err := arrival.FromShape(shape, p.Load.Arrivals, r.Run.Seed)
	if err != nil {
		return nil, err
	}
	classOf := settings.ClassOf(&p.Load, r.Run.Seed)
	due := make([][]time.Duration, len(p.Load.Classes))
	for seq := range schedule.Total() {
		at, _ := schedule.Next()
		due[classOf(seq)] = append(due[classOf(seq)], at)
	}
	seconds := func(path string) float64 {
		if x, ok, _ := r.Lookup(path); ok {
			return x
		}
		return math.NaN()
	}
	var all []reading
	for i, ideal := range idealWaits(due, time.Duration(seconds("latency_seconds.service.mean")*float64(time.Second))) {
		name := p.Load.Classes[i].Name
		ours := seconds(result.ClassPath(name, "latency_seconds.sojourn.mean")) - seconds(result.ClassPath(name, "latency_seconds.service.mean"))
		theirs := 1000 * ideal.Seconds()
		all = append(all, reading{fmt.Sprintf("Mean wait of %s, against an ideal queue", name), "ms", 1, 1000 * ours, theirs, toleranceWaitMS + toleranceWait*theirs})
	}
	return all, nil
}

// idealWaits returns the mean wait of each class at one server that is never interrupted. due has the arrivals of each
// class in order, and the classes have descending priorities.
func idealWaits(due [][]time.Duration, service time.Duration) []time.Duration {
	waits := make([]time.Duration, len(due))
	served := make([]int, len(due))
	for now := time.Duration(0); ; now += service {
		next := -1
		start := time.Duration(math.MaxInt64)
		for class := range due {
			if served[class] < len(due[class]) && max(now, due[class][served[class]]) < start {
				next = class
				start = max(now, due[class][served[class]])
			}
		}
		if next < 0 {
			break
		}
		now = start
		waits[next] += now - due[next][served[next]]
		served[next]++
	}
	for class := range waits {
		waits[class] /= time.Duration(max(1, served[class]))
	}
	return waits
}

package main

import (
	"fmt"
	"math"

	"spillway/internal/profile"
)

// This file draws what a worker has for itself. It uses drawing.pods, so that the other draws are the same with and without it.

func (d *drawing) drawPods() {
	oneIn := func(n int) bool { return d.pods.IntN(n) == 0 }
	workers := float64(d.workers)
	if oneIn(5) && d.concurrency > 1 && !d.has[withTransaction] && !d.has[withPool] {
		held := d.work / 2
		connections := max(1, d.concurrency/3)
		d.set(fmt.Sprint(connections, " connections each for ", held), "workers.connections=%d; workers.service.database=%s", connections, held)
		if d.has[withClasses] {
			d.set("", "load.classes.0.service.database=%s", held/4)
		}
		d.capacity = min(d.capacity, workers*float64(connections*d.perCall)/(held.Seconds()+d.databaseSeconds))
	}

	if oneIn(2) && d.has[withClasses] && !d.has[withBatches] {
		limit := math.Ceil(0.5 * d.capacity / workers)
		d.set(fmt.Sprintf("b at %v/s in each worker", limit), "load.classes.1.rate_limit=%v", limit)
		d.capacity *= 0.7
	}

	if oneIn(3) && d.broker == profile.BrokerKafka {
		const hot = 0.4
		d.set("a hot key", "load.hot_key_share=%v", hot)
		d.capacity /= 1 + hot*(workers-1)
	}

	switch d.pods.IntN(12) {
	case 0, 1:
		d.addFault("one slow worker", "{kind: workers.slow, from: 0s, for: 12s, workers: 1, factor: 3}")
		d.capacity *= 1 - 2/(3*workers)
	case 2:
		d.addFault("one failing worker", "{kind: workers.fail, from: 0s, for: 12s, workers: 1, fail: {transient: 0.5}}")
		d.capacity *= 1 - 1/(2*workers)
	}
}

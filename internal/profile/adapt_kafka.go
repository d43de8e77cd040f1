package profile

import (
	"fmt"
	"slices"
	"time"
)

// rejoinTime is the time for each kill on Kafka: the replacement logs in, joins its group and fetches its offsets before it gets a record.
const rejoinTime = time.Second

// spaceKills lengthens the window of repeated kills, and the load with it.
func spaceKills(a *adapter) {
	for i, f := range a.Faults {
		window := time.Duration(f.Times) * rejoinTime
		if f.Kind != FaultWorkersKill || f.Times == 1 || f.For >= window {
			continue
		}
		duration := a.Load.Duration + window - f.For
		sets := []Set{setTo(fmt.Sprintf("faults.%d.for", i), window), setTo("load.duration", duration)}
		if a.Expect.Lost > 0 { // the drills of early acks may lose all that is offered
			sets = append(sets, setTo("expect.lost", int64(a.Load.Rate*(a.Load.Warmup+duration).Seconds())))
		}
		a.change("a restarted worker has to rejoin its Kafka group", sets...)
	}
}

// fitKafkaEvidence replaces thresholds that show a fault by what only RabbitMQ's consumers do.
func fitKafkaEvidence(a *adapter) {
	const reconnected = "signals.reconnects>=1"
	if i := slices.Index(a.Thresholds, "signals.reconnects>=3"); i >= 0 && a.hasFault(FaultBrokerKill, FaultBrokerRestart) {
		a.change("Kafka's consumers stay in their group through a restart, so only the publisher reconnects", setTo(fmt.Sprintf("thresholds.%d", i), reconnected))
	}
	if i := slices.Index(a.Thresholds, "faults.0.evidence.redelivered>=10"); i >= 0 && a.hasFault(FaultWorkersFreeze) {
		a.change("Kafka does not mark what a frozen worker has fetched as redelivered, but removes the worker from its group", setTo(fmt.Sprintf("thresholds.%d", i), reconnected))
	}
}

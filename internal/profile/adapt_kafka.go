package profile

import (
	"fmt"
	"slices"
	"time"
)

// rejoinTime is the time allowed per kill on Kafka: the replacement worker must authenticate, join
// its group and fetch its offsets before it receives a record.
const rejoinTime = time.Second

// spreadKills lengthens a fault that kills workers repeatedly until it has rejoinTime per kill, and
// lengthens the load by the same amount.
func spreadKills(a *adapter) {
	for i, f := range a.Faults {
		window := time.Duration(f.Times) * rejoinTime
		if f.Kind != FaultWorkersKill || f.Times == 1 || f.For >= window {
			continue
		}
		duration := a.Load.Duration + window - f.For
		sets := []Set{setTo(fmt.Sprintf("faults.%d.for", i), window), setTo("load.duration", duration)}
		if a.Expect.Lost > 0 { // drills that ack before the commit may lose every offered message
			sets = append(sets, setTo("expect.lost", int64(a.Load.Rate*(a.Load.Warmup+duration).Seconds())))
		}
		a.change("a restarted worker has to rejoin its Kafka group", sets...)
	}
}

// autoCommitServiceTime is a handler duration that spans two of Kafka's periodic offset commits.
const autoCommitServiceTime = 250 * time.Millisecond

// outlastAutoCommit slows the handlers of a drill that kills workers with automatic acks. On Kafka
// such an ack takes effect with the next periodic commit, so a faster handler rarely loses anything.
func outlastAutoCommit(a *adapter) {
	if a.Workers.Ack == AckAuto && a.hasFault(FaultWorkersKill) && a.Workers.Service.Mean < autoCommitServiceTime {
		a.change("Kafka commits automatic acks every 100 ms, so only a slower handler loses messages",
			setTo("workers.service.mean", autoCommitServiceTime), setTo("workers.concurrency", 128), setTo("workers.prefetch", 128))
	}
}

// relaxKafkaThresholds replaces the thresholds that prove a fault's effect only with RabbitMQ's
// consumers. On Kafka, one reconnect is proof enough.
func relaxKafkaThresholds(a *adapter) {
	const reconnected = "signals.reconnects>=1"
	if i := slices.Index(a.Thresholds, "signals.reconnects>=3"); i >= 0 && a.hasFault(FaultBrokerKill, FaultBrokerRestart) {
		a.change("Kafka's consumers may stay in their group during a restart, so only the publisher is certain to reconnect", setTo(fmt.Sprintf("thresholds.%d", i), reconnected))
	}
	if i := slices.Index(a.Thresholds, "faults.0.evidence.redelivered>=10"); i >= 0 && a.hasFault(FaultWorkersFreeze) {
		a.change("Kafka removes a frozen worker from its group, but does not mark the records that it had fetched as redelivered", setTo(fmt.Sprintf("thresholds.%d", i), reconnected))
	}
}

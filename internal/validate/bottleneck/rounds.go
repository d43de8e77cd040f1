package bottleneck

import (
	"fmt"
	"math"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file has the rules for built-in workers that poll in rounds, or that hold their deliveries for too long.

// idleInRounds applies if handlers are idle while messages wait for the next round.
func idleInRounds(r *workerRun) *finding {
	w := &r.profile.Workers
	isIdle := r.handlerOccupiedShare() < saturated
	if !w.Polls() || !isIdle {
		return nil
	}

	poll := r.roundTrip
	if r.profile.Broker == profile.BrokerRabbitMQ { // basic.get takes one message
		poll *= float64(w.Poll.Size) / float64(w.Concurrency)
	}
	idle := fmt.Sprintf("Handlers are idle %s of the time%s", percentText(1-r.handlerOccupiedShare()), r.whileWaitingText())

	f := &finding{names: []string{result.BottleneckRounds}, advice: r.sizeWorkers(r.serviceTime)}
	switch {
	case poll >= significant*r.serviceTime && !r.profile.IsConsumerGroup():
		f.evidence = fmt.Sprintf("%s: a worker polls only after a round, and a request takes %s.", idle, formatSeconds(r.roundTrip))
		f.causedByProfile = r.injectedDelay(profile.TargetBroker) >= dominant*r.roundTrip
	case w.Concurrency > 1:
		f.evidence = fmt.Sprintf("%s: they idle until the slowest message of a round of up to %d is finished.", idle, w.Poll.Size)
		f.causedByProfile = r.profile.SimulatedWork() >= dominant*r.serviceTime
		f.advice.text = "Workers that take the next message as soon as a handler is free would need fewer."
	default:
		return nil
	}
	return f
}

// withoutRounds limits a rule to workers that have a prefetch.
func withoutRounds(apply rule[*workerRun]) rule[*workerRun] {
	return func(r *workerRun) *finding {
		if r.profile.Workers.Polls() {
			return nil
		}
		return apply(r)
	}
}

// addPollingWorkers advises more workers, with their partitions. More handlers in each would mostly wait for the slowest.
func (r *workerRun) addPollingWorkers(a *advice, rate float64) (workers float64) {
	count := a.raiseSetting("workers.count", r.profile.Workers.Count, r.activeWorkers()*rate/r.attemptRate)
	if partitions := r.profile.Kafka.Partitions; r.partitionLimit() > 0 {
		a.raiseSetting("kafka.partitions", partitions, float64(count))
	}
	return float64(count)
}

// heldTooLong applies if the broker has taken deliveries back from the built-in workers. The other rules would take the
// repeated work for a lack of capacity.
func heldTooLong(whole *run) *finding {
	if !whole.result.HeldTooLong(whole.profile) {
		return nil
	}

	r := newWorkerRun(whole)
	w := &r.profile.Workers
	limit, name := r.profile.HoldLimit()
	f := &finding{
		unsure: true, causedByProfile: true,
		evidence: fmt.Sprintf("The workers repeat what they hold for longer than %s, so their capacity is unknown.", name),
	}

	fitting := math.Floor(targetUtilization*limit.Seconds()/r.serviceTime) * float64(w.Concurrency)
	if fitting >= 1 && fitting < float64(w.Prefetch) {
		f.advice = r.lowerPrefetch(int(fitting))
	}
	return f
}

package bottleneck

import (
	"fmt"
	"math"
)

// This file sizes the instances of a user's service. A Kafka consumer group assigns each partition to one
// consumer, and an instance is taken to be one consumer.

// activeInstances returns the number of instances that could receive messages.
func (r *serviceRun) activeInstances() float64 {
	n := max(1, r.profile.Service.Count)
	if partitions := r.partitionLimit(); partitions > 0 {
		n = min(n, partitions)
	}
	return float64(n)
}

// partitionLimit returns the number of partitions that caps the consumers, or 0 if the profile sets none.
func (r *run) partitionLimit() int {
	if !r.profile.IsConsumerGroup() {
		return 0
	}
	return r.profile.Kafka.Partitions
}

// idleInstancesText returns a sentence if some instances have no partition, or "".
func (r *serviceRun) idleInstancesText() string {
	if count := r.profile.Service.Count; float64(count) > r.activeInstances() {
		return fmt.Sprintf("Only %d of its %d instances can have a partition.", r.partitionLimit(), count)
	}
	return ""
}

// adviseInstances advises the instances for the reachable rate, and the partitions that they need.
func (r *serviceRun) adviseInstances(f *finding) {
	needed := int(math.Ceil(finiteOrZero(r.activeInstances() * r.reachableRate() / r.finishedRate)))
	count := max(1, r.profile.Service.Count)
	partitions := r.partitionLimit()
	fix := &f.advice
	switch {
	case r.profile.ServiceAlreadyRunning():
		if r.profile.IsConsumerGroup() {
			fix.text = joinSentences(fix.text, "Instances beyond the topic's partitions are idle.")
		}
		return
	case needed == 0 || !r.profile.IsConsumerGroup(): // partitions do not matter
	case needed <= partitions:
		needed = evenInstances(needed, partitions)
	case partitions == 0: // the run creates one for each instance
		fix.text = joinSentences(fix.text, fmt.Sprintf("Each instance needs a partition: that takes %d partitions.", needed))
	default:
		fix.text = joinSentences(fix.text, fmt.Sprintf("Each instance needs a partition: that takes %d partitions, and the topic has %d.", needed, partitions))
		fix.raiseSetting("kafka.partitions", partitions, float64(max(needed, count)))
	}
	fix.raiseSetting("service.count", count, float64(needed))
}

// evenInstances returns the fewest instances of which none gets more than 1/needed of the partitions. If 4 are needed
// for 6 partitions, it returns 6: with 4 or 5 instances, one would still have 2 partitions, as with 3.
func evenInstances(needed, partitions int) int {
	each := partitions / needed
	return (partitions + each - 1) / each
}

package bottleneck

import (
	"fmt"
	"math"

	"spillway/internal/result"
)

// This file sizes the instances of a user's service. A Kafka consumer group assigns each partition to one
// consumer, and an instance is taken to be one consumer.

func (r *serviceRun) instances() float64 { return float64(max(1, r.profile.Service.Count)) }

// activeInstances returns the number of instances that could receive messages.
func (r *serviceRun) activeInstances() float64 {
	c := r.caps()
	if c.SingleActive {
		return 1
	}
	n := r.instances()
	for _, limit := range []int{r.partitionLimit(), c.Keys.Count, c.MaxUnacked} {
		if limit > 0 {
			n = min(n, float64(limit))
		}
	}
	return n
}

// partitionLimit returns the number of partitions that caps the consumers, or 0 if the profile sets none.
func (r *run) partitionLimit() int {
	if !r.profile.IsConsumerGroup() || r.profile.Kafka.Partitions == 0 {
		return 0
	}
	return max(r.profile.Kafka.Partitions, r.caps().Partitions.Count) // a service may add some
}

// idleInstancesText returns a sentence if some instances have no partition, or "".
func (r *serviceRun) idleInstancesText() string {
	if count := r.profile.Service.Count; r.partitionLimit() > 0 && count > r.partitionLimit() {
		return fmt.Sprintf("Only %d of its %d instances can have a partition.", r.partitionLimit(), count)
	}
	return ""
}

// usefulInstances returns how many instances the broker would keep at work, and the name and the advice of that cap.
func (r *serviceRun) usefulInstances() (n float64, name, text string) {
	switch c := r.caps(); {
	case c.SingleActive:
		return 1, result.BottleneckSingleActive, singleActiveAdvice
	case c.AtMax >= significant || (c.MaxUnacked > 0 && float64(c.MaxUnacked) <= r.instances()):
		return 1, result.BottleneckMaxUnacked, fmt.Sprintf("The unacked messages reach MaxAckPending %d. "+
			"Run it again with twice that: if the rate stays, add handlers or instances.", c.MaxUnacked)
	case c.Keys.Count > 0:
		return math.Round(1 / c.Keys.Busiest), result.BottleneckMessageKeys, keyAdvice
	default:
		return math.Inf(1), "", ""
	}
}

// instancesBusy reports whether each instance was seen to hold a message, or to fill a CPU, for most of the load.
func (r *serviceRun) instancesBusy() bool {
	return max(orZero(r.util.InProgressMean), finiteOrZero(r.serviceCores())) >= saturated*r.instances()
}

// adviseInstances advises more instances, but only if nothing at the broker is known to leave them idle, and either its
// caps were read or the present ones are busy. Otherwise it names the run that would tell.
func (r *serviceRun) adviseInstances(f *finding) {
	needed := math.Ceil(finiteOrZero(r.activeInstances() * r.reachableRate() / r.finishedRate))
	switch useful, name, text := r.usefulInstances(); {
	case useful <= r.activeInstances() && needed > useful:
		f.names = append(f.names, name)
		f.advice = advice{text: text}
	case r.result.Caps == nil && !r.instancesBusy() && !r.profile.ServiceAlreadyRunning():
		f.unsure = true
		f.advice = advice{text: fmt.Sprintf("The broker's caps could not be read. Run it again with %s instances: "+
			"if the rate stays, the limit is such a cap or something that they share.", numberText(2*r.instances()))}
	default:
		r.sizeInstances(f, int(min(needed, useful)))
	}
}

// sizeInstances advises a number of instances, and the partitions that they need.
func (r *serviceRun) sizeInstances(f *finding, needed int) {
	count := max(1, r.profile.Service.Count)
	partitions := r.partitionLimit()
	fix := &f.advice
	switch c := r.workQueueConsumer(); {
	case c != nil && !c.FollowsCount(r.consumer != nil):
		fix.text = joinSentences(fix.text, "service.count does not multiply "+c.ProcessesText()+".")
		return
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

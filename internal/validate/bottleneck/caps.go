package bottleneck

import (
	"fmt"
	"math"

	"spillway/internal/result"
)

// This file has the rules for the caps by which a broker holds deliveries back. While one binds, more consumers are idle.

// capRules apply to a user's service. The first that applies wins.
var capRules = []rule[*serviceRun]{serviceMaxUnacked, singleActiveConsumer, hotKey, fewPartitions, polling}

// serviceCap applies capRules if the service fell behind, and could have done more without the cap.
func serviceCap(r *serviceRun) *finding {
	if !r.saturatesService() || r.result.DatabaseContended() {
		return nil
	}
	return firstFinding(r, capRules)
}

// caps returns what the broker has reported, which is nothing if it could not be asked.
func (r *run) caps() result.Caps {
	if r.result.Caps == nil {
		return result.Caps{}
	}
	return *r.result.Caps
}

// maxUnacked returns the finding of a limit on unacked messages, with a value for the target rate.
func (r *run) maxUnacked(holders string) (f *finding, needed float64) {
	c := r.caps()
	f = &finding{
		names: []string{result.BottleneckMaxUnacked}, causedByProfile: true,
		evidence: fmt.Sprintf("The broker delivered nothing new for %s of the load, since %s had reached MaxAckPending %d.", percentText(c.AtMax), holders, c.MaxUnacked),
	}
	return f, math.Ceil(float64(c.MaxUnacked) * max(2, finiteOrZero(r.targetRate()/r.finishedRate)))
}

// waitingRetries estimates how many unacked messages wait for a retry: those that failed since the oldest of them.
func (r *run) waitingRetries() float64 { return r.retriedShare * r.caps().UnackedSpan }

// serviceMaxUnacked applies if the unacked messages are at their maximum, and wait for a retry or are being worked on. If
// they wait in the service's buffer instead, its handlers are the limit.
func serviceMaxUnacked(r *serviceRun) *finding {
	c := r.caps()
	limit := float64(c.MaxUnacked)
	holders := "unacked messages"
	switch {
	case c.AtMax < dominant:
		return nil
	case r.waitingRetries() >= dominant*limit:
		holders = "messages that wait for a retry"
	case limit > r.instances() && r.attemptRate*r.split.fastest < dominant*limit:
		return nil
	}
	f, needed := r.maxUnacked(holders)
	f.advice.text = fmt.Sprintf("More instances do not help. Raise the consumer's MaxAckPending to at least %s.", numberText(needed))
	return f
}

// workersMaxUnacked applies if the unacked messages are at their maximum while handlers are idle.
func workersMaxUnacked(r *workerRun) *finding {
	if r.caps().AtMax < dominant || r.handlerOccupiedShare() >= saturated || r.profile.Sharded() {
		return nil
	}
	holders := "unacked messages"
	if r.waitingRetries() >= dominant*float64(r.caps().MaxUnacked) {
		holders = "messages that wait for a retry"
	}
	f, needed := r.maxUnacked(holders)
	f.advice = r.sizeWorkers(r.serviceTime)
	f.advice.raiseSetting("jetstream.max_ack_pending", r.caps().MaxUnacked, needed)
	return f
}

func singleActiveConsumer(r *serviceRun) *finding {
	if !r.caps().SingleActive || r.instances() == 1 {
		return nil
	}
	return &finding{
		names: []string{result.BottleneckSingleActive}, causedByProfile: true, shared: true,
		evidence: fmt.Sprintf("The queue has x-single-active-consumer, so only one of %s instances gets messages. %s", numberText(r.instances()), r.rateEvidence()),
		advice:   advice{text: singleActiveAdvice},
	}
}

const (
	singleActiveAdvice = "More instances do not help. Divide the messages among several such queues by key, or drop the setting if their order does not matter."
	keyAdvice          = "More instances or partitions do not help. Use a key with more values, such as message.key=order-{{order}}, if only messages of one order must stay in sequence."
)

// isUneven reports whether the busiest key or partition has half as much again as a consumer's part of the messages,
// beyond three standard errors.
func isUneven(s result.Spread, consumers float64) bool {
	const unevenRatio = 1.5
	atLeast := s.Busiest - 3*math.Sqrt(s.Busiest*(1-s.Busiest)/float64(s.Sample))
	return atLeast*consumers >= unevenRatio
}

// hotKey applies if there are too few keys for the instances, or one key or its partition has too many of the messages.
func hotKey(r *serviceRun) *finding {
	c := r.caps()
	noun := "key"
	if c.Partitions.Count == 0 {
		noun = "message group"
	}
	var spread string
	unit := noun
	switch {
	case c.Keys.Count == 0:
		return nil
	case float64(c.Keys.Count) < r.instances():
		spread = "The load has " + result.Plural(c.Keys.Count, noun)
	case isUneven(c.Keys, r.instances()):
		spread = fmt.Sprintf("One %s has %s of the messages", noun, percentText(c.Keys.Busiest))
	case float64(c.Partitions.Count) >= r.instances() && isUneven(c.Partitions, r.instances()):
		unit = "partition"
		spread = fmt.Sprintf("Its %s keys put %s of the messages into one partition", countText(float64(c.Keys.Count)), percentText(c.Partitions.Busiest))
	default:
		return nil
	}
	return &finding{
		names: []string{result.BottleneckMessageKeys}, causedByProfile: true, shared: true, advice: advice{text: keyAdvice},
		evidence: fmt.Sprintf("%s, and only one of %s instances can work on a %s at a time. %s", spread, numberText(r.instances()), unit, r.rateEvidence()),
	}
}

// fewPartitions applies if some instances have no partition. withOtherCauses gives the numbers.
func fewPartitions(r *serviceRun) *finding {
	if n := r.caps().Partitions.Count; n == 0 || float64(n) >= r.instances() {
		return nil
	}
	f := &finding{names: []string{result.BottleneckPartitions}, causedByProfile: true, evidence: r.rateEvidence()}
	r.adviseInstances(f)
	return f
}

// workersFewPartitions applies if the workers that have a partition are busy, and others have none.
func workersFewPartitions(r *workerRun) *finding {
	f := handlerConcurrency(r)
	if f == nil || r.activeWorkers() >= float64(r.profile.Workers.Count) {
		return nil
	}
	f.names[0] = result.BottleneckPartitions
	f.evidence = joinSentences(fmt.Sprintf("Only %d of %d workers can have a partition.", r.partitionLimit(), r.profile.Workers.Count), f.evidence)
	return f
}

// polling applies if the service fetches with basic.get, and spends more time between messages than on them.
func polling(r *serviceRun) *finding {
	c := r.workQueueConsumer()
	attemptSeconds := orNaN(r.result.Stages.Unseen) * (1 - r.retriedShare)
	if c == nil || !c.Polled || math.IsNaN(r.roundTrip+attemptSeconds) {
		return nil
	}
	mostlyHoldsNone := r.attemptRate*attemptSeconds < dominant*r.instances()
	if tripDominates := r.roundTrip >= attemptSeconds; !tripDominates && !mostlyHoldsNone {
		return nil
	}
	return &finding{
		names: []string{result.BottleneckPolling}, causedByProfile: true,
		evidence: fmt.Sprintf("The service asks for each message with basic.get, which takes a round trip of %s, and acks it after %s.",
			formatSeconds(r.roundTrip), formatSeconds(attemptSeconds)),
		advice: advice{text: "Use basic.consume with a prefetch, so that the broker sends messages ahead."},
	}
}

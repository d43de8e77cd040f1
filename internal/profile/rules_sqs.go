package profile

import (
	"fmt"
	"math"
	"time"
)

// SQS selects between native SQS mechanisms and spillway's own when the broker is Amazon SQS.
type SQS struct {
	RedrivePolicy   bool `yaml:"redrive_policy"`   // SQS, not the workers, parks at the delivery limit
	FixedVisibility bool `yaml:"fixed_visibility"` // workers never extend the visibility timeout
}

// checkSQSKeys rejects SQS settings with another broker.
func checkSQSKeys(v *validator) {
	notSQS := v.Broker != BrokerSQS
	reason := "it applies only to Amazon SQS, and broker is " + v.Broker
	v.reject(noEffect, []rejection{
		{"sqs.redrive_policy", notSQS && v.SQS.RedrivePolicy, reason},
		{"sqs.fixed_visibility", notSQS && v.SQS.FixedVisibility, reason},
	})
}

// sqsUnsupportedFaults maps the faults that Amazon SQS does not support, in addition to
// rabbitMQOnlyFaults, to the closest alternative. The broker cannot be killed or restarted, because
// the local emulator keeps its queues in memory. The topology cannot be broken, because SQS has no
// routing between a publisher and its queue.
var sqsUnsupportedFaults = map[string]string{
	FaultBrokerKill:         FaultBrokerFreeze,
	FaultBrokerRestart:      FaultBrokerFreeze,
	FaultNodeKill:           FaultBrokerFreeze,
	FaultLeaderLoss:         FaultBrokerFreeze,
	FaultBindingRemoved:     noSubstitute,
	FaultPolicyRemoved:      noSubstitute,
	FaultParkingUnavailable: noSubstitute,
}

const (
	// sqsMaxDelay is the maximum message delay of SQS.
	sqsMaxDelay = 15 * time.Minute
	// sqsMaxVisibility leaves an hour for a message to wait and be handled. Amazon counts its limit of 12 h from the
	// receive (API Reference, ChangeMessageVisibility).
	sqsMaxVisibility = 11 * time.Hour
	// sqsMaxBody leaves space for headers in a message of 1 MiB.
	sqsMaxBody = 1_000_000
	// sqsMaxReceiveCount is the highest maxReceiveCount that a redrive policy allows.
	sqsMaxReceiveCount = 1000
)

func sqsRejections(v *validator) []rejection {
	t := &v.Topology
	delayKey := ""
	delayMessage := ""
	if v.valid("topology.tiers") && v.valid("topology.time_scale") {
		delayKey, delayMessage = t.checkSQSDelays()
	}
	sizeKey, largest := v.Load.LargestBody()
	lease := LeaseOf(v.Workers.Heartbeat)
	return append(routingRejections(v, "Amazon SQS"), []rejection{
		{sizeKey, largest > sqsMaxBody, fmt.Sprintf("an Amazon SQS message is limited to 1 MiB including headers; want at most %d bytes", sqsMaxBody)},
		{"topology.max_length", t.MaxLength > 0, "an Amazon SQS queue has no length limit; want 0"},
		{"topology.parking_retention", t.ParkingRetention > 0, "Amazon SQS counts the age of a message from when it was first sent, not parked; want 0"},
		{"workers.handler_timeout", v.Workers.HandlerTimeout > lease && !v.SQS.FixedVisibility, fmt.Sprintf("Amazon SQS redelivers a message to another worker after its visibility "+
			"timeout, three times workers.heartbeat; want at most %s here, a longer heartbeat, or sqs.fixed_visibility to allow such redeliveries", durationText(lease))},
		{"topology.delivery_limit", v.SQS.RedrivePolicy && (t.DeliveryLimit < 0 || t.DeliveryLimit >= sqsMaxReceiveCount),
			fmt.Sprintf("with sqs.redrive_policy, maxReceiveCount is this limit plus 1, and at most %d; want 1 to %d", sqsMaxReceiveCount, sqsMaxReceiveCount-1)},
		{"sqs.redrive_policy", v.SQS.RedrivePolicy && v.Order.Policy == OrderSharded,
			"a shard is a FIFO queue, whose redrive policy cannot target the standard parking queue; want false, or another order.policy"},
		{delayKey, delayMessage != "", delayMessage},
	}...)
}

// HasSQSDelays reports whether Amazon SQS supports the retry delays.
func (t *Topology) HasSQSDelays() bool {
	key, _ := t.checkSQSDelays()
	return key == ""
}

// checkSQSDelays checks that Amazon SQS supports the retry delays. If not, it returns the key to
// change and a message with the closest valid setting; otherwise both are "".
func (t *Topology) checkSQSDelays() (key, message string) {
	maxDelay := sqsMaxDelay
	used := t.Tiers
	switch {
	case len(t.Tiers) == 0: // checkTiers rejects this
		return "", ""
	case t.Strategy == StrategyDelayedRetry:
		maxDelay = sqsMaxVisibility
		used = []time.Duration{t.Tiers[0], t.Tiers[len(t.Tiers)-1]}
	case t.Strategy != StrategyTTLTiers: // with the other strategies, SQS itself delays nothing
		return "", ""
	}
	trial := *t
	trial.Tiers = used
	trial.Jitter = t.Jitter && t.Strategy == StrategyTTLTiers
	badDelay := trial.unsupportedDelay(maxDelay)
	if badDelay == 0 {
		return "", ""
	}
	message = fmt.Sprintf("Amazon SQS delays a message by whole seconds, up to %s, and a retry would wait %s; want ", durationText(maxDelay), durationText(badDelay))
	trial.Jitter = false
	trial.TimeScale = nearestScale(used, t.TimeScale)
	if trial.TimeScale == 0 || trial.unsupportedDelay(maxDelay) != 0 {
		return "topology.tiers", message + "topology.tiers of whole seconds up to that, with topology.time_scale 1 and topology.jitter false"
	}
	if trial.TimeScale == t.TimeScale {
		return "topology.jitter", message + "false"
	}
	return "topology.time_scale", message + fmt.Sprintf("topology.time_scale %v and topology.jitter false", trial.TimeScale)
}

// unsupportedDelay returns a retry delay that is not a whole number of seconds or exceeds maxDelay,
// or 0 if there is none.
func (t *Topology) unsupportedDelay(maxDelay time.Duration) time.Duration {
	for i := range t.Tiers {
		for _, delay := range t.Delays(i) {
			if delay = delay.Round(time.Millisecond); delay%time.Second != 0 || delay > maxDelay {
				return delay
			}
		}
	}
	return 0
}

// nearestScale returns the smallest topology.time_scale between scale and 1 at which all tiers are
// whole seconds, or 0 if there is none.
func nearestScale(tiers []time.Duration, scale float64) float64 {
	common := time.Duration(0) // greatest common divisor
	for _, tier := range tiers {
		for tier != 0 {
			common, tier = tier, common%tier
		}
	}
	if nearest := math.Ceil(scale*common.Seconds()) / common.Seconds(); nearest <= 1 {
		return nearest
	}
	return 0
}

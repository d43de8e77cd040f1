package profile

import (
	"fmt"
	"math"
	"time"
)

// SQS chooses between the service's own mechanisms and spillway's, where the broker is that.
type SQS struct {
	RedrivePolicy   bool `yaml:"redrive_policy"`   // the service parks at the delivery limit, and not the workers
	FixedVisibility bool `yaml:"fixed_visibility"` // workers never extend the visibility timeout
}

// sqsIsUsed refuses keys of SQS elsewhere.
func sqsIsUsed(j *ruleContext) {
	other, why := j.Broker != BrokerSQS, "it is for Amazon SQS, and broker is "+j.Broker
	j.refuse(doNothing, []refusal{
		{"sqs.redrive_policy", other && j.SQS.RedrivePolicy, why},
		{"sqs.fixed_visibility", other && j.SQS.FixedVisibility, why},
	})
}

// sqsLacks are the faults that Amazon SQS cannot have beside those that are RabbitMQ's alone. Nothing comes between a message and its queue there, and
// the server that stands in for it keeps its queues in memory.
var sqsLacks = map[string]string{
	FaultBrokerKill:         FaultBrokerFreeze,
	FaultBrokerRestart:      FaultBrokerFreeze,
	FaultNodeKill:           FaultBrokerFreeze,
	FaultLeaderLoss:         FaultBrokerFreeze,
	FaultBindingRemoved:     FaultBrokerFreeze,
	FaultPolicyRemoved:      FaultBrokerFreeze,
	FaultParkingUnavailable: FaultBrokerFreeze,
}

const (
	// sqsLongestDelay is the longest delay of a message, sqsLongestHold that of a visibility time-out.
	sqsLongestDelay, sqsLongestHold = 15 * time.Minute, 12 * time.Hour
	// sqsLargestBody leaves room for headers in a message of 1 MiB.
	sqsLargestBody = 1_000_000
	// sqsMaxReceiveCount is the maximum of a redrive policy.
	sqsMaxReceiveCount = 1000
)

func sqsRefuses(j *ruleContext) []refusal {
	t := &j.Topology
	wrong, delays := "", ""
	if j.sound("topology.tiers") && j.sound("topology.time_scale") {
		wrong, delays = t.notInSeconds()
	}
	sizes, largest := j.Load.largestBody()
	lease := LeaseOf(j.Workers.Heartbeat)
	return append(exchangesRefuse(j, "Amazon SQS"), []refusal{
		{sizes, largest > sqsLargestBody, fmt.Sprintf("a message of Amazon SQS has 1 MiB with its headers; want %d at most", sqsLargestBody)},
		{"topology.max_length", t.MaxLength > 0, "a queue of Amazon SQS has no limit; want 0"},
		{"topology.parking_retention", t.ParkingRetention > 0, "Amazon SQS counts the age of a message from when it was first sent, not parked; want 0"},
		{"workers.handler_timeout", j.Workers.HandlerTimeout > lease && !j.SQS.FixedVisibility, fmt.Sprintf("a queue of Amazon SQS gives a message to another worker after its visibility "+
			"time-out, three times workers.heartbeat; want at most %s here, a longer heartbeat, or sqs.fixed_visibility to see it happen", durationText(lease))},
		{"topology.delivery_limit", j.SQS.RedrivePolicy && (t.DeliveryLimit < 0 || t.DeliveryLimit >= sqsMaxReceiveCount),
			fmt.Sprintf("with sqs.redrive_policy, maxReceiveCount is one above it, and at most %d; want 0 to %d", sqsMaxReceiveCount, sqsMaxReceiveCount-1)},
		{"sqs.redrive_policy", j.SQS.RedrivePolicy && j.Order.Policy == OrderSharded,
			"a shard is a FIFO queue, whose redrive policy cannot lead to the standard parking queue; want false, or another order.policy"},
		{wrong, delays != "", delays},
	}...)
}

// largestBody returns how many bytes a body has at most, and the key that says so.
func (l *Load) largestBody() (key string, bytes int) {
	switch l.Sizes.Distribution {
	case "fixed":
		return "load.size", l.Size
	case "list":
		for _, one := range l.Sizes.List {
			bytes = max(bytes, one.Bytes)
		}
		return "load.sizes.list", bytes
	default:
		return "load.sizes.max", l.Sizes.Max
	}
}

// notInSeconds returns why Amazon SQS cannot wait as long as retries are to, with the nearest setting that works, and the key to change; "" when it can.
func (t *Topology) notInSeconds() (key, why string) {
	longest, used := sqsLongestDelay, t.Tiers
	switch {
	case len(t.Tiers) == 0: // another rule refuses that
		return "", ""
	case t.Strategy == StrategyDelayedRetry:
		longest, used = sqsLongestHold, []time.Duration{t.Tiers[0], t.Tiers[len(t.Tiers)-1]}
	case t.Strategy != StrategyTTLTiers: // then nothing waits there
		return "", ""
	}
	plain := *t
	plain.Tiers, plain.Jitter = used, t.Jitter && t.Strategy == StrategyTTLTiers
	wrong := plain.notDelayed(longest)
	if wrong == 0 {
		return "", ""
	}
	why = fmt.Sprintf("Amazon SQS delays a message by whole seconds, up to %s, and a retry would wait %s; want ", durationText(longest), durationText(wrong))
	plain.Jitter, plain.TimeScale = false, nearestScale(used, t.TimeScale)
	if plain.TimeScale == 0 || plain.notDelayed(longest) != 0 {
		return "topology.tiers", why + "topology.tiers of whole seconds up to that, with topology.time_scale 1 and topology.jitter false"
	}
	return "topology.time_scale", why + fmt.Sprintf("topology.time_scale %v and topology.jitter false", plain.TimeScale)
}

// notDelayed returns a delay of a retry that is no whole number of seconds, or above the longest; 0 for none.
func (t *Topology) notDelayed(longest time.Duration) time.Duration {
	for i := range t.Tiers {
		for _, delay := range t.Delays(i) {
			if delay = delay.Round(time.Millisecond); delay%time.Second != 0 || delay > longest {
				return delay
			}
		}
	}
	return 0
}

// nearestScale returns the next higher time scale by which all tiers are whole seconds; 0 when there is none.
func nearestScale(tiers []time.Duration, scale float64) float64 {
	common := time.Duration(0) // the longest time of which all are multiples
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

package drill

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"spillway/internal/profile"
)

// variantDraws returns the source for the variants of a random drill. It is apart from that of the other settings, which
// are thus the same with and without a variant.
func variantDraws(seed uint64) *draws { return &draws{rand.New(rand.NewPCG(seed, 1))} }

// drawQueues gives a third of the drills on RabbitMQ several work queues, if their settings allow that.
func (d *draws) drawQueues(s *randomSettings, broker string) {
	isDrawn := d.IntN(3) == 0
	count := 1 + d.IntN(4)
	allowsQueues := broker == profile.BrokerRabbitMQ && s.order != profile.OrderSharded && !s.hasDeadLetterCycle()
	if !isDrawn || !allowsQueues {
		return
	}
	s.classes = "{name: urgent}, {name: bulk, share: 3}"
	s.queues = fmt.Sprintf("{name: urgent, classes: [urgent], workers: {count: 1}}, {name: rest, count: %d}", count)
}

// drawCalls draws batches or a call inside the transaction, and a quota, where the settings and the faults allow them.
func (d *draws) drawCalls(s *randomSettings, faults []string) {
	kind := d.IntN(4)
	onFailure := pickOne(d, profile.FailAll, profile.FailEach)
	var service []string
	if d.IntN(3) == 0 && s.processes == 0 && s.order != profile.OrderSharded {
		service = append(service, fmt.Sprintf("quota: %d", 2*s.rate)) // refuses calls only while a backlog drains
	}
	needsOwnCommit := s.ack == profile.AckBeforeCommit || strings.Contains(strings.Join(faults, " "), profile.PointBeforeCommit)
	handlerHasEffect := s.effect != "kind: none" && !strings.Contains(s.effect, profile.ViaIntent)
	allowsBatches := s.inboxStrategy != "batch" && !needsOwnCommit && !handlerHasEffect
	switch {
	case s.order == profile.OrderSharded:
	case kind == 0 && s.inboxStrategy == "transaction":
		service = append(service, "mean: 1ms, in_transaction: true")
	case kind > 1 && allowsBatches:
		if s.dies > 0 || s.attempts == manyAttempts { // with all, a permanent failure would be retried until the drain ends
			onFailure = profile.FailEach
		}
		s.batch = "size: 10, linger: 20ms, on_failure: " + onFailure
	}
	s.service = strings.Join(service, ", ")
}

// drawRounds lets a quarter of the drills poll in rounds, if their settings allow that. On Kafka, a fault may make a
// round outlast its interval.
func (d *draws) drawRounds(s *randomSettings, broker string) {
	if d.IntN(4) != 0 || s.batch != "" || s.order == profile.OrderSharded {
		return
	}

	if broker == profile.BrokerSQS {
		const mostPerRequest = 10
		s.prefetch = mostPerRequest
		s.concurrency = min(s.concurrency, mostPerRequest)
		s.ackBatch = min(s.ackBatch, mostPerRequest)
	}
	s.poll = fmt.Sprint("size: ", s.prefetch)

	hasConsumerGroup := broker == profile.BrokerKafka && s.retriesByCopy()
	if hasConsumerGroup && s.deliveryLimit < 0 && d.IntN(2) == 0 {
		s.poll += ", max_interval: 2s"
	}
}

// drawBrokerSection returns the section of the profile that has the broker's name, or "". It may have partitions that the
// workers share unevenly, or a limit on unacked messages.
func (d *draws) drawBrokerSection(s *randomSettings, broker, group string) string {
	hasLimit := d.IntN(3) == 0 && s.order != profile.OrderSharded
	switch {
	case broker == profile.BrokerKafka && group == profile.GroupConsumer && hasLimit:
		return fmt.Sprintf("kafka: {partitions: %d}\n", s.workers+1)
	case broker == profile.BrokerKafka:
		return fmt.Sprintf("kafka: {group: %s}\n", group)
	case broker == profile.BrokerJetStream && hasLimit:
		return "jetstream: {max_ack_pending: 1000}\n"
	default:
		return ""
	}
}

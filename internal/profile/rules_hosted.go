package profile

import (
	"fmt"
	"regexp"
	"slices"
)

// Hosted reports whether the profile has a user's service on another broker than RabbitMQ. The run then creates its queues, from their names alone.
func (p *Profile) Hosted() bool {
	_, other := otherBrokers[p.Broker]
	return other && p.Service.Given()
}

// ServiceNames returns the templates of service.env by which a service finds its queues on a broker; nil for RabbitMQ.
func ServiceNames(broker string) []string { return otherBrokers[broker].names }

// hostedName is what all of these brokers allow in the name of a queue, beside the run's prefix.
var hostedName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,44}$`)

// hostedServiceRefuses refuses what a user's service can have only on RabbitMQ.
func hostedServiceRefuses(j *ruleContext, b otherBroker) []refusal {
	s := &j.Service
	if !s.Given() {
		return nil
	}
	if b.names == nil {
		return []refusal{{"service.queue", true, "a service of your own cannot run on " + b.title}}
	}
	rabbits := "it is for RabbitMQ, and broker is " + j.Broker
	all := []refusal{
		{"setup.definitions", j.Setup.Definitions != "", rabbits + "; the run creates the queues that service.queue and service.parking name"},
		{"message.exchange", j.Message.Exchange != "", rabbits + "; messages go to service.queue"},
		{"service.done.event.exchange", s.Done.Event.Exchange != "", rabbits + "; use service.done.sql"},
		{"service.observe", s.Observe == ObserveWire, rabbits + "; want " + ObserveOutside},
		{"service.retry", len(s.Retry) > 0 && j.Broker != BrokerKafka, b.title + " redelivers a message from its own queue; leave it out"},
		{"service.parking", s.Parking == s.Queue || slices.Contains(s.Retry, s.Parking), "want another queue than those of service.queue and service.retry"},
	}
	invalid := func(key, name string) refusal {
		return refusal{key, name != "" && !hostedName.MatchString(name), "want up to 45 letters, digits, dots, hyphens and underscores"}
	}
	all = append(all, invalid("service.queue", s.Queue), invalid("service.parking", s.Parking))
	for i, name := range s.Retry {
		key := fmt.Sprintf("service.retry.%d", i)
		all = append(all, invalid(key, name), refusal{key, name == s.Queue || slices.Index(s.Retry, name) < i, "this queue is named twice"})
	}
	for i, f := range j.Faults {
		needsWire := f.Kind == FaultServiceLostAck || f.Kind == FaultCloseConnections && f.Side != SideProducer || f.Kind == FaultBindingRemoved
		all = append(all, refusal{fmt.Sprintf("faults.%d.kind", i), needsWire, "for a service of your own, " + f.Kind + " needs RabbitMQ; use " + FaultServiceKill})
	}
	return all
}

// messageKeyIsUsed refuses a key where the broker has no partitions.
func messageKeyIsUsed(j *ruleContext) {
	j.refuse(doNothing, []refusal{{"message.key", j.Message.Key != "" && j.Broker != BrokerKafka, "it is for Kafka, and broker is " + j.Broker}})
}

package profile

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Hosted reports whether the profile has a user's service on another broker than RabbitMQ. The run then creates its queues, from their names alone.
func (p *Profile) Hosted() bool {
	_, other := otherBrokers[p.Broker]
	return other && p.Service.Given()
}

// The keys of each driver's ClientNames.
var (
	jetStreamNames = []string{"queue", "parking", "stream", "consumer", "credentials"}
	kafkaNames     = []string{"queue", "parking", "retry", "group", "bootstrap_servers", "security_protocol", "sasl_mechanism"}
	sqsNames       = []string{"queue", "parking", "region", "access_key_id", "secret_access_key", "session_token"}
)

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
	const ownWorkers = "it is for spillway's own workers; set this in your service"
	rabbits := "it is for RabbitMQ, and broker is " + j.Broker
	all := []refusal{
		{"setup.definitions", j.Setup.Definitions != "", rabbits + "; the run creates the queues that service.queue and service.parking name"},
		{"message.exchange", j.Message.Exchange != "", rabbits + "; messages go to service.queue"},
		{"service.done.event.exchange", s.Done.Event.Exchange != "", rabbits + "; use service.done.sql"},
		{"service.observe", s.Observe == ObserveWire, rabbits + "; want " + ObserveOutside},
		{"service.retry", len(s.Retry) > 0 && j.Broker != BrokerKafka, b.title + " redelivers a message from its own queue; leave it out"},
		{"service.parking", s.Parking == s.Queue || slices.Contains(s.Retry, s.Parking), "want another queue than those of service.queue and service.retry"},
		{"kafka.group", j.Kafka.Group == GroupShare, "a service of your own must be a consumer group; want " + GroupConsumer},
		{"kafka.commit", j.Kafka.Commit != CommitNotes, ownWorkers},
		{"kafka.membership", j.Kafka.Membership != MembershipAuto, ownWorkers},
		{"sqs.redrive_policy", j.SQS.RedrivePolicy, ownWorkers},
		{"sqs.fixed_visibility", j.SQS.FixedVisibility, ownWorkers},
		{"service.queue", j.Broker == BrokerKafka && j.Disturbs(TargetBroker), "Kafka's clients connect to the addresses that its brokers advertise, " +
			"so a network fault or delay at the broker would not reach your service; leave it out"},
		{"message.headers", j.Broker == BrokerSQS && j.Message.attributes() > sqsMaxAttributes, fmt.Sprintf(
			"Amazon SQS takes %d attributes, and these are %d with the properties and the id", sqsMaxAttributes, j.Message.attributes())},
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
		unavailable := f.Kind == FaultServiceLostAck || f.Kind == FaultCloseConnections && f.Side != SideProducer || f.Kind == FaultBindingRemoved ||
			f.Kind == FaultOffsetRewind
		all = append(all, refusal{fmt.Sprintf("faults.%d.kind", i), unavailable, "a service of your own on " + b.title + " cannot have " + f.Kind + "; use " + FaultServiceKill})
	}
	return all
}

const sqsMaxAttributes = 10

// attributes returns how many attributes a message has on SQS.
func (m *Message) attributes() int {
	n := len(m.Headers) + len(m.Properties) + 1 // message-id
	if m.ID == "correlation_id" || strings.HasPrefix(m.ID, "header:") {
		n++
	}
	return n
}

// messageKeyIsUsed refuses a key where the broker has no partitions.
func messageKeyIsUsed(j *ruleContext) {
	j.refuse(doNothing, []refusal{{"message.key", j.Message.Key != "" && j.Broker != BrokerKafka, "it is for Kafka, and broker is " + j.Broker}})
}

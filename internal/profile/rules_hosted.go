package profile

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Hosted reports whether the run hosts the queues of a user's service: it creates them from their
// names alone. That is so for every user's service on a broker other than RabbitMQ.
func (p *Profile) Hosted() bool {
	_, isOtherBroker := otherBrokers[p.Broker]
	return isOtherBroker && p.Service.Configured()
}

// The service.env placeholders of each broker. They must match the keys of the map that ClientNames
// returns in the broker's driver, under internal/broker.
var (
	jetStreamPlaceholders = []string{"queue", "parking", "stream", "consumer", "credentials"}
	kafkaPlaceholders     = []string{"queue", "parking", "retry", "group", "bootstrap_servers", "security_protocol", "sasl_mechanism"}
	sqsPlaceholders       = []string{"queue", "parking", "region", "access_key_id", "secret_access_key", "session_token"}
)

// ServicePlaceholders returns the service.env placeholders by which a service finds its queues on a
// broker. It returns nil for RabbitMQ.
func ServicePlaceholders(broker string) []string { return otherBrokers[broker].placeholders }

// hostedQueueName matches the queue names that JetStream and Kafka accept once the run has put its
// prefix in front. SQS refuses a long one when it is created.
var hostedQueueName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,199}$`)

// isFIFO reports whether a queue of a user's service is a FIFO queue of SQS.
func (p *Profile) isFIFO(queue string) bool {
	return p.Broker == BrokerSQS && strings.HasSuffix(queue, ".fifo")
}

// hostedServiceRejections rejects the settings of a user's service that only RabbitMQ supports.
func hostedServiceRejections(v *validator, b otherBroker) []rejection {
	s := &v.Service
	if !s.Configured() {
		return nil
	}
	const ownWorkers = "it applies only to spillway's own workers; configure this in your service"
	rabbitOnly := "it applies only to RabbitMQ, and broker is " + v.Broker
	rejections := []rejection{
		{"setup.definitions", v.Setup.Definitions != "", rabbitOnly + "; the run creates the queues that service.queue and service.parking name"},
		{"message.exchange", v.Message.Exchange != "", rabbitOnly + "; messages go to service.queue"},
		{"service.done.event.exchange", s.Done.Event.Exchange != "", rabbitOnly + "; use service.done.sql"},
		{"service.observe", s.Observe == ObserveWire, rabbitOnly + "; want " + ObserveOutside},
		{"service.retry", len(s.Retry) > 0 && v.Broker != BrokerKafka, b.title + " redelivers a message from the same queue; remove this key"},
		{"service.parking", s.Parking == s.Queue || slices.Contains(s.Retry, s.Parking), "must differ from service.queue and service.retry"},
		{"kafka.group", v.Kafka.Group == GroupShare, "your own service must use a consumer group; want " + GroupConsumer},
		{"kafka.commit", v.Kafka.Commit != CommitNotes, ownWorkers},
		{"kafka.membership", v.Kafka.Membership != MembershipAuto, ownWorkers},
		{"service.parking", v.SQS.RedrivePolicy && s.Parking != "" && v.isFIFO(s.Parking) != v.isFIFO(s.Queue),
			"a redrive policy needs two queues of one type; end both names in .fifo, or neither"},
		{"sqs.fixed_visibility", v.SQS.FixedVisibility, ownWorkers},
		{"service.queue", v.Broker == BrokerKafka && v.UsesProxy(TargetBroker), "Kafka's clients connect to the addresses that its brokers advertise, " +
			"so a network fault or delay at the broker would not affect your service; remove the fault or delay"},
		{"message.headers", v.Broker == BrokerSQS && v.Message.attributes() > sqsMaxAttributes, fmt.Sprintf(
			"Amazon SQS allows %d message attributes, but the headers, properties and id need %d", sqsMaxAttributes, v.Message.attributes())},
	}
	invalid := func(key, name string) rejection {
		return rejection{key, name != "" && !hostedQueueName.MatchString(name), "want up to 200 letters, digits, dots, hyphens and underscores"}
	}
	rejections = append(rejections, invalid("service.queue", s.Queue), invalid("service.parking", s.Parking))
	for i, name := range s.Retry {
		key := fmt.Sprintf("service.retry.%d", i)
		rejections = append(rejections, invalid(key, name), rejection{key, name == s.Queue || slices.Index(s.Retry, name) < i, "this queue is named twice"})
	}
	return append(rejections, hostedFaultRejections(v, b)...)
}

// hostedFaultRejections rejects the faults that need RabbitMQ, or spillway's own workers.
func hostedFaultRejections(v *validator, b otherBroker) (rejections []rejection) {
	for i, f := range v.Faults {
		closesConsumers := f.Kind == FaultCloseConnections && f.Side != SideProducer
		unavailable := closesConsumers || slices.Contains([]string{FaultServiceLostAck, FaultBindingRemoved, FaultOffsetRewind}, f.Kind)
		rejections = append(rejections, rejection{fmt.Sprintf("faults.%d.kind", i), unavailable, "your own service on " + b.title + " does not support the fault " + f.Kind + "; use " + FaultServiceKill})
	}
	return rejections
}

const sqsMaxAttributes = 10

// attributes returns how many attributes a message has on SQS, at most.
func (m *Message) attributes() (n int) {
	for _, t := range m.Types() {
		n = max(n, len(t.Headers)+len(t.Properties)+1) // plus one for the message id
	}
	if m.ID == "correlation_id" || strings.HasPrefix(m.ID, "header:") {
		n++
	}
	return n
}

// checkOutputs rejects service.outputs on a broker whose audit has no use for it, and a queue in it.
func checkOutputs(v *validator) {
	s := &v.Service
	isQueue := func(name string) bool { return name == s.Queue || name == s.Parking || slices.Contains(s.Retry, name) }
	v.reject("", []rejection{
		{"service.outputs", len(s.Outputs) > 0 && !v.Hosted(), "does not apply to RabbitMQ, where the run sees what the service publishes"},
		{"service.outputs", slices.ContainsFunc(s.Outputs, isQueue), "must differ from service.queue, service.retry and service.parking"},
	})
}

// checkMessageKey rejects message.key without partitions or message groups.
func checkMessageKey(v *validator) {
	hasKey := v.Message.Key != "" && v.Service.Configured() // checkWithoutService refuses it otherwise
	v.reject(noEffect, []rejection{{"message.key", hasKey && v.Broker != BrokerKafka && !v.isFIFO(v.Service.Queue),
		"it applies only to Kafka and to FIFO queues of Amazon SQS, and broker is " + v.Broker}})
}

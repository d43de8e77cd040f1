package profile

import "testing"

func TestHostedService(t *testing.T) {
	t.Parallel()
	const message, service = "message: {body: m.json}\n", "service: {command: [a], queue: orders"
	parseText(t, sound+"broker: jetstream\n"+message+service+"}\n")
	refused(t, sound+"broker: jetstream\n", map[string]string{
		message + service + ", observe: wire}":                                         "want outside",
		message + service + ", parking: dead, outputs: [dead]}":                        "must differ from service.queue, service.retry and service.parking",
		message + service + ", retry: [later]}":                                        "redelivers a message from the same queue",
		message + service + ", parking: orders}":                                       "must differ from service.queue and service.retry",
		message + service + ", parking: a b}":                                          "want up to 200 letters",
		message + service + ", done: {event: {exchange: x}}}":                          "use service.done.sql",
		message + service + "}\nsetup: {definitions: d.json}":                          "the run creates the queues",
		message + service + "}\nfaults: [{kind: service.lost-ack, from: 1s, for: 1s}]": "does not support the fault service.lost-ack",
		"message: {body: m.json, exchange: x}\n" + service + "}":                       "messages go to service.queue",
		"message: {body: m.json, key: k}\n" + service + "}":                            "it applies only to Kafka",
	})
}

func TestHostedService_byBroker(t *testing.T) {
	t.Parallel()
	const service = "service: {command: [a], queue: orders}\n"
	refused(t, sound+service, map[string]string{
		"broker: kafka\nmessage: {body: m.json}\nnetwork: {broker_delay: 5ms}":                                        "would not affect your service",
		"broker: sqs\nmessage: {body: m.json, headers: {a: x, b: x, c: x, d: x, e: x, f: x, g: x, h: x, i: x, j: x}}": "the headers, properties and id need 11",
	})
}

func TestJetStreamKeys(t *testing.T) {
	t.Parallel()
	refused(t, sound, map[string]string{
		"jetstream: {max_ack_pending: 5}":              "it applies only to NATS JetStream",
		"topology: {strategy: backoff, jitter: false}": "want ttl-tiers",
	})
	refused(t, sound+"broker: jetstream\n", map[string]string{
		"topology: {strategy: backoff, jitter: true}":                    "want false",
		"jetstream: {max_deliver: true}\ntopology: {delivery_limit: -1}": "no limit to enforce",
	})
}

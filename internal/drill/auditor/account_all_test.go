//go:build all

package auditor

import (
	"testing"

	"spillway/internal/broker"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/kafka"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
	"spillway/internal/testutil/must"
)

func TestReadTopics(t *testing.T) {
	t.Parallel()
	uri := brokertest.SharedServerURI(t, "SPILLWAY_TEST_KAFKA")
	b := must.Get(kafka.Open(kafka.Config{URIs: []string{uri}}, kafka.Topics{Partitions: 2}))(t)
	t.Cleanup(b.Close)
	site, plan := brokertest.Provision(t, b, audited)
	var all []*broker.Message
	put := func(exchange, key, run string, seq int64) {
		all = append(all, &broker.Message{Exchange: exchange, RoutingKey: key, Headers: envelope.Headers{Run: run, Seq: seq}})
	}
	for seq := range int64(8) { // the last four stay in the queue
		put(plan.Orders, envelope.TypeOrderCreated, "r", seq)
	}
	put(plan.Retry, plan.TierQueues()[0].RoutingKey, "r", 12)
	put(plan.DeadLetter, plan.ParkingKey, "r", 13)
	put(plan.Orders, envelope.TypeOrderCreated, "another run", 14)
	put(plan.Events, "stock.refused", "r", 15) // an event does not reveal the message's location
	publish(t, site.Driver(0), all)
	finish(t, site.Driver(0), plan.Work, func(seq int64) bool { return seq < 4 })

	r := Run{Kafka: uri, Scope: site.Scope(), ID: "r", Queues: append(plan.WorkQueues(), plan.TierQueues()[0].Queue, plan.Parking), Parking: plan.Parking}
	want := evidence{4: {queued: true}, 5: {queued: true}, 6: {queued: true}, 7: {queued: true}, 12: {queued: true}, 13: {parked: true}}
	foundTwice(t, want, r, evidence.readTopics)
}

func TestReadTopics_skipsFinishedShareRecords(t *testing.T) {
	t.Parallel()
	uri := brokertest.SharedServerURI(t, "SPILLWAY_TEST_KAFKA")
	b := must.Get(kafka.Open(kafka.Config{URIs: []string{uri}}, kafka.Topics{Share: true}))(t)
	t.Cleanup(b.Close)
	site, plan := brokertest.Provision(t, b, func(s *topology.Settings) { s.Strategy = topology.Requeue })
	all, lying := make([]*broker.Message, 9), evidence{}
	for seq := range int64(len(all)) {
		all[seq] = &broker.Message{Exchange: plan.Orders, RoutingKey: envelope.TypeOrderCreated, Headers: envelope.Headers{Run: "r", Seq: seq}}
		lying[seq] = &message{queued: true}
	}
	publish(t, site.Driver(0), all)
	r := Run{Kafka: uri, Scope: site.Scope(), ID: "r", Queues: []string{plan.Work, plan.Parking}, Parking: plan.Parking}
	foundTwice(t, lying, r, evidence.readTopics)
	finish(t, site.Driver(0), plan.Work, func(int64) bool { return true })
	foundTwice(t, evidence{}, r, evidence.readTopics)
}

// finish acks some of the nine messages in a queue, in reverse order.
func finish(t *testing.T, d broker.Driver, queue string, is func(seq int64) bool) {
	t.Helper()
	c := must.Get(d.OpenConsumer(t.Context(), "test", broker.ConsumerOptions{Queue: queue, Tag: "test", Prefetch: 9}))(t)
	var came []*broker.Delivery
	for len(came) < 9 {
		came = append(came, <-c.Deliveries()...)
	}
	for _, one := range came {
		if is(one.Headers.Seq) {
			must.Do(t, c.Ack(one.Tag, false))
		}
	}
	must.Do(t, c.Close(t.Context()))
}

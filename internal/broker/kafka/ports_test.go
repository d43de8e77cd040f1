//go:build all

package kafka_test

import (
	"cmp"
	"testing"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/kafka"
	"spillway/internal/broker/topology"
	"spillway/internal/stack"
)

// lease is short because tests wait for it to expire.
const lease = 2 * time.Second

func TestConformance(t *testing.T) {
	t.Parallel()
	server(t) // fails without a server, before the fault tests start their own
	brokertest.Run(t, brokertest.Subject{
		Broker:     "Kafka",
		Service:    stack.Kafka,
		Open:       openBroker,
		Invalidate: func(p *topology.Plan) { p.Queues[len(p.Queues)-1].Intended["message-ttl"] = int64(-5) }, // the minimum is -1
		Lease:      lease,
	})
}

func TestConformance_scoped(t *testing.T) {
	t.Parallel()
	brokertest.RunScoped(t, "Kafka", openBroker)
}

func TestConformance_shareGroup(t *testing.T) {
	t.Parallel()
	server(t)
	brokertest.Run(t, brokertest.Subject{
		Broker:     "Kafka, share group",
		Service:    stack.Kafka,
		Open:       openShared,
		Invalidate: func(p *topology.Plan) { p.Queues[len(p.Queues)-1].Intended["message-ttl"] = int64(-5) },
		Lease:      lease,
	})
}

func TestConformance_shareGroupScoped(t *testing.T) {
	t.Parallel()
	brokertest.RunScoped(t, "Kafka, share group", openShared)
}

func openBroker(tb testing.TB, o brokertest.Options) admin.Broker {
	tb.Helper()
	return open(tb, o, kafka.Topics{Partitions: 1})
}

// openShared caps the lock duration at one minute, the default maximum of a cluster. Locks are
// renewed before they expire.
func openShared(tb testing.TB, o brokertest.Options) admin.Broker {
	tb.Helper()
	o.Lease = min(o.Lease, time.Minute)
	return open(tb, o, kafka.Topics{Partitions: 1, Share: true})
}

func open(tb testing.TB, o brokertest.Options, topics kafka.Topics) admin.Broker {
	tb.Helper()
	if o.Lease == lease && !topics.Share { // tests with this lease run several consumers on the queue
		topics.Partitions = 3
	}
	uri := ""
	if o.Server != nil {
		uri = o.Server.Kafka
	}
	b, err := kafka.Open(kafka.Config{
		URIs: []string{cmp.Or(uri, server(tb))}, Password: o.Password, Dial: o.Dial, DialTimeout: brokertest.Timeout, Heartbeat: time.Minute, // tolerates a busy server
		Lease: o.Lease,
	}, topics)
	if err != nil {
		tb.Fatal(err)
	}
	return b
}

func server(tb testing.TB) string {
	tb.Helper()
	return brokertest.SharedServerURI(tb, "SPILLWAY_TEST_KAFKA")
}

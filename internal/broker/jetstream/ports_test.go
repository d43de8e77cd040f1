//go:build all

package jetstream_test

import (
	"cmp"
	"testing"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/jetstream"
	"spillway/internal/broker/jetstream/jetstreamtest"
	"spillway/internal/broker/topology"
	"spillway/internal/stack"
)

// lease is short because tests wait for it to expire.
const lease = 2 * time.Second

func TestConformance(t *testing.T) {
	t.Parallel()
	conform(t, "JetStream", stack.JetStream, openBroker)
}

func TestConformance_defaultServerWithPullLimit(t *testing.T) {
	t.Parallel()
	own := &stack.Addresses{JetStream: "nats://u:p@" + jetstreamtest.Start(t, "limits { max_request_batch: 7 }", "authorization { user: u, password: p }")}
	conform(t, "JetStream, default settings", "", func(tb testing.TB, o brokertest.Options) admin.Broker {
		tb.Helper()
		o.Server = cmp.Or(o.Server, own)
		return openBroker(tb, o)
	})
}

// conform runs the suite. Without a service it leaves out the stages that break a server.
func conform(t *testing.T, column, service string, open func(testing.TB, brokertest.Options) admin.Broker) {
	t.Helper()
	brokertest.Run(t, brokertest.Subject{
		Broker:     column,
		Service:    service,
		Open:       open,
		Invalidate: func(p *topology.Plan) { p.Queues[len(p.Queues)-1].Intended["message-ttl"] = int64(1) }, // the minimum is 100 ms
		Lease:      lease,
	})
}

func TestConformance_scoped(t *testing.T) {
	t.Parallel()
	brokertest.RunScoped(t, "JetStream", openBroker)
}

func openBroker(tb testing.TB, o brokertest.Options) admin.Broker {
	tb.Helper()
	if o.Server == nil {
		o.Server = &stack.Addresses{JetStream: server(tb)}
	}
	b, err := jetstream.Open(jetstream.Config{
		URIs: []string{o.Server.JetStream}, Password: o.Password, Dial: o.Dial, DialTimeout: brokertest.Timeout, Heartbeat: time.Minute, // tolerates a busy server
	}, jetstream.Options{Lease: o.Lease})
	if err != nil {
		tb.Fatal(err)
	}
	return b
}

func server(tb testing.TB) string {
	tb.Helper()
	return brokertest.SharedServerURI(tb, "SPILLWAY_TEST_JETSTREAM")
}

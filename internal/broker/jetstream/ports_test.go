package jetstream_test

import (
	"cmp"
	"testing"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/jetstream"
	"spillway/internal/broker/jetstream/jetstreamtest"
	"spillway/internal/stack"
	"spillway/internal/topology"
)

// lease is short, since tests wait for its end.
const lease = 2 * time.Second

func TestJetStreamKeepsWhatThePortsPromise(t *testing.T) {
	t.Parallel()
	conform(t, openBroker)
}

func TestConformance_defaultServerWithPullLimit(t *testing.T) {
	t.Parallel()
	own := &stack.Addresses{JetStream: "nats://u:p@" + jetstreamtest.Start(t, "limits { max_request_batch: 7 }", "authorization { user: u, password: p }")}
	conform(t, func(tb testing.TB, o brokertest.Options) admin.Broker {
		o.Server = cmp.Or(o.Server, own)
		return openBroker(tb, o)
	})
}

func conform(t *testing.T, open func(testing.TB, brokertest.Options) admin.Broker) {
	t.Helper()
	brokertest.Run(t, brokertest.Subject{
		Broker:  "JetStream",
		Service: stack.JetStream,
		Open:    open,
		Spoil:   func(p *topology.Plan) { p.Queues[len(p.Queues)-1].Intended["message-ttl"] = int64(1) }, // 100 ms are the least
		Lease:   lease,
	})
}

func TestJetStreamKeepsWhatItDoesItself(t *testing.T) {
	t.Parallel()
	brokertest.RunScoped(t, "JetStream", openBroker)
}

func openBroker(tb testing.TB, o brokertest.Options) admin.Broker {
	tb.Helper()
	uri := server(tb)
	if o.Server != nil {
		uri = o.Server.JetStream
	}
	b, err := jetstream.Open(jetstream.Config{
		URIs: []string{uri}, Password: o.Password, Dial: o.Dial, DialTimeout: brokertest.Patience, Heartbeat: time.Minute, // it bears with a busy server
	}, jetstream.Options{Lease: o.Lease})
	if err != nil {
		tb.Fatal(err)
	}
	return b
}

func server(tb testing.TB) string {
	tb.Helper()
	return brokertest.Server(tb, "SPILLWAY_TEST_JETSTREAM")
}

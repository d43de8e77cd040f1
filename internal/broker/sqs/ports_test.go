//go:build all

package sqs_test

import (
	"testing"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/sqs"
	"spillway/internal/broker/sqs/sqstest"
	"spillway/internal/broker/topology"
	"spillway/internal/stack"
)

// lease is short, because tests wait for it to expire.
const lease = 2 * time.Second

func TestConformance(t *testing.T) {
	t.Parallel()
	server(t) // fails without a server, before the fault tests start their own
	brokertest.Run(t, subject(openBroker))
}

// TestConformance_failingRequests injects no lag or duplicates, because the suite compares exact
// counts. audit_test.go covers those.
func TestConformance_failingRequests(t *testing.T) {
	t.Parallel()
	proxy, uri := sqstest.Start(t, server(t), sqstest.Faults{Throttle: 0.05, Unavailable: 0.02, FailEntries: 0.05, Fresh: 1500 * time.Millisecond})
	t.Cleanup(func() { t.Log("injected:", proxy.Injected()) })
	brokertest.Run(t, subject(func(tb testing.TB, o brokertest.Options) admin.Broker {
		tb.Helper()
		if o.Server == nil {
			o.Server = &stack.Addresses{SQS: uri}
		}
		return openBroker(tb, o)
	}))
}

func subject(open func(testing.TB, brokertest.Options) admin.Broker) brokertest.Subject {
	return brokertest.Subject{
		Broker:     "Amazon SQS",
		Service:    stack.SQS,
		Open:       open,
		Invalidate: func(p *topology.Plan) { p.Queues = append(p.Queues, topology.Queue{Name: "no name"}) }, // a space is not allowed
		Lease:      lease,
	}
}

func TestConformance_scoped(t *testing.T) {
	t.Parallel()
	brokertest.RunScoped(t, "Amazon SQS", openBroker)
}

func openBroker(tb testing.TB, o brokertest.Options) admin.Broker {
	tb.Helper()
	uri := server(tb)
	if o.Server != nil {
		uri = o.Server.SQS
	}
	b, err := sqs.Open(sqs.Config{
		URIs: []string{uri}, Password: o.Password, Dial: o.Dial, DialTimeout: brokertest.Timeout, Heartbeat: time.Minute, // tolerates a busy server
	}, sqs.Options{Lease: o.Lease})
	if err != nil {
		tb.Fatal(err)
	}
	return b
}

func server(tb testing.TB) string {
	tb.Helper()
	return brokertest.SharedServerURI(tb, "SPILLWAY_TEST_SQS")
}

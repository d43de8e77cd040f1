//go:build all

package kafka_test

import (
	"context"
	"net"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/brokertest"
	"spillway/internal/testutil/must"
)

// large is a message size that no other request reaches.
const large = 100_000

// timed reports when a large message is written.
type timed struct {
	net.Conn
	wrote chan time.Time
}

func (c *timed) Write(b []byte) (int, error) {
	if len(b) > large {
		c.wrote <- time.Now()
	}
	return c.Conn.Write(b)
}

// TestPublish_doesNotLinger uses large messages, which are easy to recognise on the connection.
func TestPublish_doesNotLinger(t *testing.T) {
	t.Parallel()
	for _, window := range []int{1, 100} {
		t.Run(strconv.Itoa(window), func(t *testing.T) {
			t.Parallel()
			const tries = 50 // a busy machine is sometimes late, but not every time
			wrote, answered := make(chan time.Time, 2*tries), make(chan int, 1)
			b := openBroker(t, brokertest.Options{Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := new(net.Dialer).DialContext(ctx, network, address)
				return &timed{conn, wrote}, err
			}})
			t.Cleanup(b.Close)
			ns, plan := brokertest.Provision(t, b, nil)
			p := must.Get(ns.Driver(0).OpenPublisher(t.Context(), "test", window, func(s []broker.Settlement) { answered <- len(s) }, nil))(t)
			fastest := time.Hour
			for i := range tries {
				start := time.Now()
				must.Do(t, p.Publish(t.Context(), uint64(i), &broker.Message{RoutingKey: plan.Parking, Body: make([]byte, large)}))
				<-answered
				fastest = min(fastest, (<-wrote).Sub(start))
				for len(wrote) > 0 {
					<-wrote
				}
			}
			must.Do(t, p.Close(t.Context()))
			if fastest >= 5*time.Millisecond {
				t.Errorf("the fastest of %d was sent after %v", tries, fastest)
			}
		})
	}
}

func TestOpenPublisher_connectsBeforeTheFirstMessage(t *testing.T) {
	t.Parallel()
	var dials atomic.Int32
	b := openBroker(t, brokertest.Options{Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		dials.Add(1)
		return new(net.Dialer).DialContext(ctx, network, address)
	}})
	t.Cleanup(b.Close)
	f := provision(t, b)
	f.fill(1) // so that the driver has read the topics

	const connections = 3 // to the seed, for the producer id, and for produce requests
	want := dials.Load() + connections
	var got brokertest.Settlements
	p := f.publisher(&got, nil)
	eventually(t, "the connections of an idle publisher", func() bool { return dials.Load() >= want })

	f.publish(p, 0, 1, 1)
	must.Do(t, p.Close(t.Context()))
	if further := dials.Load() - want; further != 0 || len(got.Of(broker.Confirmed)) != 1 {
		t.Errorf("%d further connections for %d confirmed messages, want none for one", further, len(got.Of(broker.Confirmed)))
	}
}

package kafka_test

import (
	"context"
	"net"
	"strconv"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/brokertest"
	"spillway/internal/testutil/must"
)

// large is the size of a message that nothing else on a connection has.
const large = 100_000

// timed tells when it writes a large message.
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

// TestPublishDoesNotLinger publishes large messages, which can be told from all else on their connection.
func TestPublishDoesNotLinger(t *testing.T) {
	t.Parallel()
	for _, window := range []int{1, 100} {
		t.Run(strconv.Itoa(window), func(t *testing.T) {
			t.Parallel()
			const tries = 50 // a busy machine is late, but not each time
			wrote, answered := make(chan time.Time, 2*tries), make(chan int, 1)
			b := openBroker(t, brokertest.Options{Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := new(net.Dialer).DialContext(ctx, network, address)
				return &timed{conn, wrote}, err
			}})
			t.Cleanup(b.Close)
			site, plan := brokertest.Provision(t, b, nil)
			p := must.Get(site.Driver(0).OpenPublisher(t.Context(), "test", window, func(s []broker.Settlement) { answered <- len(s) }, nil))(t)
			fastest := time.Hour
			for i := range tries {
				began := time.Now()
				must.Do(t, p.Publish(t.Context(), uint64(i), &broker.Message{RoutingKey: plan.Parking, Body: make([]byte, large)}))
				<-answered
				fastest = min(fastest, (<-wrote).Sub(began))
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

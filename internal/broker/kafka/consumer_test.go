//go:build all

package kafka_test

import (
	"context"
	"encoding/binary"
	"net"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"spillway/internal/broker/brokertest"
)

// fetchCounter counts the fetch requests that are written. A request starts with its size and its key.
type fetchCounter struct {
	net.Conn
	fetches *atomic.Int32
}

func (c fetchCounter) Write(b []byte) (int, error) {
	if len(b) >= 6 && binary.BigEndian.Uint16(b[4:]) == uint16(kmsg.Fetch) {
		c.fetches.Add(1)
	}
	return c.Conn.Write(b)
}

func TestOpenConsumer_returnsOnceItFetches(t *testing.T) {
	t.Parallel()
	var fetches atomic.Int32
	b := openBroker(t, brokertest.Options{Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return fetchCounter{conn, &fetches}, err
	}})
	t.Cleanup(b.Close)
	f := provision(t, b)

	before := fetches.Load()
	f.consumer("test")
	if fetches.Load() == before {
		t.Error("the consumer is open, but has sent no fetch request")
	}
}

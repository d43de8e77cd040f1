//go:build all

package kafka_test

import (
	"context"
	"net"
	"os"
	"sync"
	"syscall"
	"testing"

	"spillway/internal/broker/kafka"
	"spillway/internal/testutil/must"
)

// refusingDialer can close its connections and refuse new ones, like a broker that is down.
type refusingDialer struct {
	mu       sync.Mutex
	conns    []net.Conn
	refusals int // dials still to refuse
}

func (d *refusingDialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.refusals > 0 {
		d.refusals--
		return nil, &net.OpError{Op: "dial", Net: network, Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	}
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err == nil {
		d.conns = append(d.conns, conn)
	}
	return conn, err
}

// refuse closes all connections and refuses the next n dials.
func (d *refusingDialer) refuse(n int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.refusals = n
	for _, conn := range d.conns {
		conn.Close()
	}
}

func (d *refusingDialer) refusing() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.refusals > 0
}

// During a failover, several coordinator lookups in a row can fail.
func TestConsumer_staysInGroupAfterFailedDials(t *testing.T) {
	t.Parallel()
	uris, dialer := []string{server(t)}, new(refusingDialer)
	f := provision(t, openWith(t, kafka.Config{URIs: uris, Lease: longLease}, kafka.Topics{}))
	f.fill(3)
	viaDialer := *f
	viaDialer.Namespace = openWith(t, kafka.Config{URIs: uris, Lease: longLease, Dial: dialer.dial}, kafka.Topics{}).Attach(f.Scope())
	c := viaDialer.consumer("worker")
	held := f.receive(c, 3)

	dialer.refuse(30)
	eventually(t, "all dials are refused", func() bool {
		must.Do(t, c.Err())
		return !dialer.refusing()
	})
	must.Do(t, c.Ack(held[2].Tag, true))
	eventually(t, "the acks are committed", func() bool {
		must.Do(t, c.Err())
		return len(must.Get(f.Read(t.Context(), []string{f.plan.Work}, nil))(t).Found[f.plan.Work]) == 0
	})
}

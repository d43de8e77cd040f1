// Package tap is a TCP proxy that times AMQP 0-9-1 traffic on the wire. It is the independent
// observer of `make lab STUDY=calibrate`, so it imports only the standard library and parses frames itself.
package tap

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"
)

// Log is what a tap has seen on channels with confirms. A publish that the broker nacked is only in
// Publishes.
type Log struct {
	Publishes        []time.Time     // when each message arrived from its client
	ConfirmLatencies []time.Duration // from publish to confirm, of original messages
	RetryConfirms    []time.Time     // when the broker confirmed each copy sent to a retry tier
	RetryDeliveries  []time.Time     // when each such copy was first delivered, after its delay
}

// Tap forwards connections to a broker.
type Tap struct {
	listener net.Listener
	stop     context.CancelFunc
	running  sync.WaitGroup

	mu  sync.Mutex // guards log, and the state of each connection
	log Log
}

// Listen starts a tap on a free loopback port in front of a broker (host:port). The caller must
// call Close.
func Listen(ctx context.Context, broker string) (*Tap, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("start the tap: %w", err)
	}
	ctx, stop := context.WithCancel(ctx)
	t := &Tap{listener: listener, stop: stop}
	t.running.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			t.running.Go(func() { t.serve(ctx, client, broker) })
		}
	})
	return t, nil
}

// Addr returns the host:port that clients connect to.
func (t *Tap) Addr() string { return t.listener.Addr().String() }

// Close closes all connections and returns the log.
func (t *Tap) Close() Log {
	_ = t.listener.Close()
	t.stop()
	t.running.Wait()
	return t.log
}

func (t *Tap) serve(ctx context.Context, client net.Conn, broker string) {
	defer client.Close()
	server, err := new(net.Dialer).DialContext(ctx, "tcp", broker)
	if err != nil {
		return // the client reports the closed connection
	}
	defer server.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c := newConnection(&t.log)
	// Data from the broker is timed when it is forwarded, not when it arrived. A latency then runs
	// from the publish's arrival to the confirm's departure, which is what the client sees.
	fromBroker := func(data []byte, _ time.Time) { c.fromBroker(data, time.Now()) }
	t.running.Go(func() { defer cancel(); t.forward(server, client, c.fromClient) })
	t.running.Go(func() { defer cancel(); t.forward(client, server, fromBroker) })
	<-ctx.Done()
}

// bufferSize holds a whole confirm window of small messages, so that they get one timestamp.
const bufferSize = 1 << 20

// forward copies until either side fails. It observes before it writes, so a publish is known
// before its confirm can arrive.
func (t *Tap) forward(to, from net.Conn, observe func([]byte, time.Time)) {
	reader, err := newTimestampReader(from)
	if err != nil {
		return
	}
	buffer := make([]byte, bufferSize)
	for {
		n, at, err := reader.read(buffer)
		if err != nil {
			return
		}
		t.mu.Lock()
		observe(buffer[:n], at)
		t.mu.Unlock()
		if _, err := to.Write(buffer[:n]); err != nil {
			return
		}
	}
}

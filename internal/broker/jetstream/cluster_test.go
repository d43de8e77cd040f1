//go:build all

package jetstream_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"spillway/internal/broker"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/jetstream"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
	"spillway/internal/stack"
	"spillway/internal/testutil/must"
)

// TestCluster_leaderChanges changes the stream and consumer leaders several times, which loses the
// publishes, acks and pulls in flight. Every message must eventually be confirmed and delivered on
// the same connection. The consumer ends when its queue is deleted.
func TestCluster_leaderChanges(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), brokertest.Timeout)
	defer cancel()
	uris := cluster(t)
	member := &restartedMember{}
	member.listen(t, uris)
	b := must.Get(jetstream.Open(jetstream.Config{URIs: uris, Dial: member.dial}, jetstream.Options{Lease: lease, Replicas: len(uris)}))(t)
	defer b.Close()
	if nodes, err := b.Nodes(ctx); err != nil || nodes != len(uris) {
		t.Errorf("%d nodes, %v; want %d", nodes, err, len(uris))
	}
	plan := must.Get(b.Plan("", rabbittest.Settings("4")))(t)
	ns := must.Get(b.Provision(ctx, "cluster", plan))(t)
	defer ns.Close()
	c := must.Get(ns.Driver(0).OpenConsumer(ctx, "taker", broker.ConsumerOptions{Queue: plan.Work, Tag: "taker", Prefetch: 10}))(t)
	defer func() {
		c.Abort()
		<-c.Done()
	}()

	l := &load{t: t, plan: plan, waiting: map[uint64]bool{}, missing: map[string]bool{}}
	l.publisher = must.Get(ns.Driver(0).OpenPublisher(ctx, "sender", window, l.settled, nil))(t)
	defer func() {
		l.publisher.Abort()
		<-l.publisher.Done()
	}()
	for range 3 {
		before := must.Get(ns.Leader(ctx))(t)
		l.send(ctx, 100)
		stepDown(ctx, t, uris[0], "CONSUMER.LEADER.STEPDOWN."+ns.Scope()+"."+strings.ReplaceAll(plan.Work, ".", "-"))
		l.consume(ctx, c)
		stepDown(ctx, t, uris[0], "STREAM.LEADER.STEPDOWN."+ns.Scope())
		l.send(ctx, 100)
		l.consume(ctx, c)
		for ns.CheckHealth(ctx) != nil && broker.Wait(ctx, 20*time.Millisecond) {
			continue
		}
		if after := must.Get(ns.Leader(ctx))(t); after == before || after == "" {
			t.Errorf("%q leads after %q", after, before)
		}
	}
	if err := c.Err(); err != nil {
		t.Errorf("the consumer has ended: %v", err)
	}

	for name, response := range map[string]string{
		"no leader known":  `{"error":{"code":503,"err_code":10008,"description":"JetStream system temporarily unavailable"}}`,
		"group not joined": `{"stream_name":"s","name":"c","config":{},"num_pending":77}`,
	} {
		member.response.Store(&response)
		member.requests.Store(2)
		if depth, err := ns.Depth(ctx, plan.Parking); err != nil || depth.Ready != 0 || member.requests.Load() >= 0 {
			t.Errorf("%s: depth %+v, %v; want the leader's response, an empty queue", name, depth, err)
		}
	}

	l.send(ctx, 100)
	for held := 0; held < 10; { // then no pull request is pending that the server could terminate
		held += len(<-c.Deliveries())
	}
	must.Do(t, ns.Remove(ctx))
	select {
	case <-c.Done():
		if err := c.Err(); !errors.Is(err, broker.ErrConsumerCancelled) {
			t.Errorf("the consumer of a deleted queue has ended with %v", err)
		}
	case <-ctx.Done():
		t.Error("the consumer of a deleted queue has not ended")
	}
}

// cluster returns the addresses of three servers, which are stopped when the test ends.
func cluster(t *testing.T) []string {
	t.Helper()
	s := must.Get(stack.Start(t.Context(), stack.Options{Services: []string{stack.JetStream}, Nodes: 3, Root: os.Getenv("SPILLWAY_STACK_ROOT")}))(t)
	t.Cleanup(func() { must.Do(t, s.Close(context.WithoutCancel(t.Context()))) })
	uris, _ := s.Addresses().BrokerURIs(stack.JetStream)
	return uris
}

// stepDown forces a leader election.
func stepDown(ctx context.Context, t *testing.T, uri, of string) {
	t.Helper()
	conn := must.Get(nats.Connect(uri, nats.NoReconnect()))(t)
	defer conn.Close()
	reply := must.Get(conn.RequestWithContext(ctx, "$JS.API."+of, nil))(t)
	if !strings.Contains(string(reply.Data), `"success":true`) {
		t.Errorf("%s: %s", of, reply.Data)
	}
}

// restartedMember simulates a member that has just restarted and responds before the leader.
// Requests about the parking queue's consumer are diverted to it, so that it always wins that race.
type restartedMember struct {
	requests atomic.Int64 // still to divert
	response atomic.Pointer[string]
}

// listen subscribes on every server: interest takes time to spread through a cluster.
func (m *restartedMember) listen(t *testing.T, uris []string) {
	t.Helper()
	for _, uri := range uris {
		conn := must.Get(nats.Connect(uri, nats.NoReconnect()))(t)
		t.Cleanup(conn.Close)
		must.Get(conn.Subscribe("FAKE.>", func(msg *nats.Msg) { _ = msg.Respond([]byte(*m.response.Load())) }))(t)
		must.Do(t, conn.Flush())
	}
}

func (m *restartedMember) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	return &divertingConn{Conn: conn, member: m}, err
}

type divertingConn struct {
	net.Conn
	member *restartedMember
}

var parkingInfo = regexp.MustCompile(`\$JS\.API\.CONSUMER\.INFO(\.\S+parking )`)

func (c *divertingConn) Write(p []byte) (int, error) {
	if !parkingInfo.Match(p) || c.member.requests.Add(-1) < 0 {
		return c.Conn.Write(p)
	}
	_, err := c.Conn.Write(parkingInfo.ReplaceAll(p, []byte("FAKE$1")))
	return len(p), err
}

const window = 50

// load publishes messages until each is confirmed, and tracks those not yet delivered.
type load struct {
	t         *testing.T
	plan      *topology.Plan
	publisher broker.Publisher
	next      uint64

	mu      sync.Mutex
	waiting map[uint64]bool // unconfirmed tokens; true if they must be republished; guarded by mu
	missing map[string]bool // ids of undelivered messages
}

func (l *load) settled(batch []broker.Settlement) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range batch {
		switch s.Outcome {
		case broker.Confirmed:
			delete(l.waiting, s.Token)
		case broker.Unknown:
			l.waiting[s.Token] = true
		default:
			l.t.Errorf("a message was %v: %s", s.Outcome, s.Reason)
			delete(l.waiting, s.Token)
		}
	}
}

// open returns the number of unconfirmed messages, and those to republish.
func (l *load) open() (n int, again []uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for token, due := range l.waiting {
		if due {
			l.waiting[token] = false
			again = append(again, token)
		}
	}
	return len(l.waiting), again
}

// send returns when n new messages are confirmed.
func (l *load) send(ctx context.Context, n int) {
	l.t.Helper()
	for range n {
		l.next++
		l.missing[id(l.next)] = true
		l.mu.Lock()
		l.waiting[l.next] = false
		l.mu.Unlock()
		l.publish(ctx, l.next)
	}
	for {
		open, again := l.open()
		for _, token := range again {
			l.publish(ctx, token)
		}
		if open == 0 {
			return
		}
		if !broker.Wait(ctx, 20*time.Millisecond) {
			l.t.Fatalf("%d messages are never confirmed", open)
		}
	}
}

func (l *load) publish(ctx context.Context, token uint64) {
	l.t.Helper()
	must.Do(l.t, l.publisher.Publish(ctx, token, &broker.Message{
		Exchange: l.plan.Orders, RoutingKey: l.plan.Key(envelope.TypeOrderCreated, "order-1"), MessageID: id(token), Type: envelope.TypeOrderCreated, Body: []byte("{}"),
	}))
}

func id(token uint64) string { return fmt.Sprintf("m-%d", token) }

// consume acks deliveries until every message has arrived.
func (l *load) consume(ctx context.Context, c broker.Consumer) {
	l.t.Helper()
	for len(l.missing) > 0 {
		select {
		case batch, open := <-c.Deliveries():
			if !open {
				l.t.Fatalf("%d messages have not come when the consumer ended: %v", len(l.missing), c.Err())
			}
			for _, d := range batch {
				delete(l.missing, d.MessageID)
				must.Do(l.t, c.Ack(d.Tag, false))
			}
		case <-ctx.Done():
			l.t.Fatalf("%d messages have not come", len(l.missing))
		}
	}
}

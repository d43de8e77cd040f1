//go:build all

package kafka_test

import (
	"context"
	"net/url"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/kafka"
	"spillway/internal/broker/topology"
	"spillway/internal/stack"
	"spillway/internal/testutil/must"
)

// startKafka starts servers that are stopped when the test ends.
func startKafka(t *testing.T, o stack.Options) *stack.Stack {
	t.Helper()
	server(t)
	o.Services, o.Root, o.ReadyTimeout = []string{stack.Kafka}, os.Getenv("SPILLWAY_STACK_ROOT"), brokertest.Timeout
	s := must.Get(stack.Start(t.Context(), o))(t)
	t.Cleanup(func() { must.Do(t, s.Close(context.WithoutCancel(t.Context()))) })
	return s
}

// adminOf returns an admin client that does not use the driver.
func adminOf(t *testing.T, uri string) *kadm.Client {
	t.Helper()
	u := must.Get(url.Parse(uri))(t)
	password, _ := u.User.Password()
	client := must.Get(kgo.NewClient(kgo.SeedBrokers(u.Host), kgo.SASL(plain.Auth{User: u.User.Username(), Pass: password}.AsMechanism())))(t)
	t.Cleanup(client.Close)
	return kadm.NewClient(client)
}

// openWith returns a broker with timeouts long enough for a busy server. It is closed when the test
// ends.
func openWith(t *testing.T, c kafka.Config, topics kafka.Topics) *kafka.Broker {
	t.Helper()
	c.DialTimeout, c.Heartbeat = brokertest.Timeout, time.Minute
	b := must.Get(kafka.Open(c, topics))(t)
	t.Cleanup(b.Close)
	return b
}

// fixture is the topics of one run.
type fixture struct {
	admin.Namespace
	t    *testing.T
	plan *topology.Plan
}

func provision(t *testing.T, b admin.Broker) *fixture {
	t.Helper()
	ns, plan := brokertest.Provision(t, b, nil)
	return &fixture{ns, t, plan}
}

func (f *fixture) workTopic() string { return f.Scope() + "." + f.plan.Work }

// publisher opens a publisher that is aborted when the test ends.
func (f *fixture) publisher(got *brokertest.Settlements, flow broker.Flow) broker.Publisher {
	f.t.Helper()
	p := must.Get(f.Driver(0).OpenPublisher(f.t.Context(), "test", 1000, got.Settled, flow))(f.t)
	f.t.Cleanup(func() { p.Abort(); <-p.Done() })
	return p
}

// publish sends the messages from..to-1 to the work queue, each with its own key.
func (f *fixture) publish(p broker.Publisher, from, to, size int) {
	f.t.Helper()
	for i := from; i < to; i++ {
		m := &broker.Message{RoutingKey: f.plan.Work, Key: string(rune('a' + i)), Body: make([]byte, size)}
		m.Headers.Seq, m.Headers.Run = int64(i), "test"
		must.Do(f.t, p.Publish(f.t.Context(), uint64(i), m))
	}
}

// fill publishes n messages, and waits for their confirms.
func (f *fixture) fill(n int) {
	f.t.Helper()
	var got brokertest.Settlements
	p := f.publisher(&got, nil)
	f.publish(p, 0, n, 1)
	must.Do(f.t, p.Close(f.t.Context()))
	if confirmed := len(got.Of(broker.Confirmed)); confirmed != n {
		f.t.Fatalf("%d of %d messages were confirmed", confirmed, n)
	}
}

// consumer opens a work queue consumer that is aborted when the test ends.
func (f *fixture) consumer(name string) broker.Consumer {
	f.t.Helper()
	c := must.Get(f.Driver(0).OpenConsumer(f.t.Context(), name, broker.ConsumerOptions{Queue: f.plan.Work, Prefetch: 100}))(f.t)
	f.t.Cleanup(func() { c.Abort(); <-c.Done() })
	return c
}

// receive waits for at least n deliveries.
func (f *fixture) receive(c broker.Consumer, n int) (all []*broker.Delivery) {
	f.t.Helper()
	timeout := time.After(brokertest.Timeout)
	for len(all) < n {
		select {
		case batch, open := <-c.Deliveries():
			if !open {
				<-c.Done()
				f.t.Fatalf("the consumer ended after %d of %d deliveries: %v", len(all), n, c.Err())
			}
			all = append(all, batch...)
		case <-timeout:
			f.t.Fatalf("%d of %d deliveries came", len(all), n)
		}
	}
	return all
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), brokertest.Timeout)
	defer cancel()
	for !holds() {
		if !broker.Wait(ctx, 50*time.Millisecond) {
			t.Fatalf("timeout: %s", what)
		}
	}
}

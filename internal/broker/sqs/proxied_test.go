//go:build all

package sqs_test

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/sqs"
	"spillway/internal/broker/sqs/sqstest"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
	"spillway/internal/testutil/must"
)

// never is a lag with which every count stays 0.
const never = time.Hour

// proxied is a run's queues on ElasticMQ, behind a proxy.
type proxied struct {
	admin.Namespace

	proxy  *sqstest.Proxy
	uri    string
	broker *sqs.Broker
	plan   *topology.Plan
	id     string
	sent   int64
}

// setup describes a proxied. By default there is one retry tier of a second, and counts settle
// after 4 s.
type setup struct {
	server        string // address of a private server, or ""
	faults        sqstest.Faults
	lease         time.Duration
	policy, fixed bool // Options.RedrivePolicy, Config.FixedVisibility
	change        func(*topology.Settings)
}

// open returns the fixture before its queues are created.
func (s setup) open(t *testing.T) *proxied {
	t.Helper()
	p := &proxied{id: "proxied-" + strings.ToLower(rand.Text())}
	p.proxy, p.uri = sqstest.Start(t, cmp.Or(s.server, server(t)), s.faults)
	p.broker = must.Get(sqs.Open(sqs.Config{
		URIs: []string{p.uri}, Username: "KEY", Password: "made-up", DialTimeout: time.Minute, Heartbeat: time.Minute, FixedVisibility: s.fixed,
	}, sqs.Options{Lease: max(s.lease, lease), RedrivePolicy: s.policy}.WithSettle(4*time.Second)))(t)
	t.Cleanup(p.broker.Close)
	settings := topology.Settings{
		DeadLetterStrategy: topology.AtLeastOnce, DeliveryLimit: topology.Unlimited, DeliveryLimitTo: topology.ToParking, ReturnVia: topology.ViaQueue,
		ParkVia: topology.ViaPublish, Tiers: []time.Duration{time.Second}, TimeScale: 1, Declare: topology.DeclarePolicy,
	}
	if s.change != nil {
		s.change(&settings)
	}
	p.plan = must.Get(p.broker.Plan("", settings))(t)
	return p
}

func (s setup) provision(t *testing.T) *proxied {
	t.Helper()
	p := s.open(t)
	p.Namespace = must.Get(p.broker.Provision(t.Context(), p.id, p.plan))(t)
	t.Cleanup(func() {
		p.proxy.Set(sqstest.Faults{})
		must.Do(t, p.Remove(context.Background()))
	})
	return p
}

// publish sends n messages to a queue of the plan, and waits for their confirms.
func (p *proxied) publish(t *testing.T, queue string, n int, flow broker.Flow) {
	t.Helper()
	outcomes := make(chan broker.Settlement, n)
	publisher := must.Get(p.Driver(0).OpenPublisher(t.Context(), "test", n, func(all []broker.Settlement) {
		for _, s := range all {
			outcomes <- s
		}
	}, flow))(t)
	for range n {
		m := &broker.Message{RoutingKey: queue, MessageID: fmt.Sprint("m-", p.sent), Headers: envelope.Headers{Run: p.id, Seq: p.sent, SentAt: 1}, Body: []byte("{}")}
		must.Do(t, publisher.Publish(t.Context(), uint64(p.sent), m))
		p.sent++
	}
	for range n {
		if s := <-outcomes; s.Outcome != broker.Confirmed {
			t.Errorf("message %d is %v: %s", s.Token, s.Outcome, s.Reason)
		}
	}
	must.Do(t, publisher.Close(t.Context()))
}

func (p *proxied) tier() string { return p.plan.TierQueues()[0].Queue }

// consume returns a consumer, and its first n deliveries.
func (p *proxied) consume(t *testing.T, queue string, prefetch, n int) (c broker.Consumer, got []*broker.Delivery) {
	t.Helper()
	c = must.Get(p.Driver(0).OpenConsumer(t.Context(), "test", broker.ConsumerOptions{Queue: queue, Prefetch: prefetch}))(t)
	t.Cleanup(func() {
		c.Abort()
		<-c.Done()
	})
	return c, take(t, c, n)
}

func take(t *testing.T, c broker.Consumer, n int) (got []*broker.Delivery) {
	t.Helper()
	for timeout := time.After(brokertest.Timeout); len(got) < n; {
		select {
		case batch, open := <-c.Deliveries():
			if !open {
				<-c.Done()
				t.Fatalf("the consumer ended after %d of %d deliveries: %v", len(got), n, c.Err())
			}
			got = append(got, batch...)
		case <-timeout:
			t.Fatalf("%d of %d deliveries", len(got), n)
		}
	}
	return got
}

// audit reads all queues, and reports messages as missing until it has found all that were sent. It
// returns the number of distinct ones.
func (p *proxied) audit(t *testing.T) (found int64, contents admin.Contents, err error) {
	t.Helper()
	distinct := func(all map[string][]admin.Stored) int64 {
		seen := map[int64]bool{}
		for _, messages := range all {
			for _, m := range messages {
				seen[m.Seq] = true
			}
		}
		return int64(len(seen))
	}
	contents, err = p.Read(t.Context(), p.plan.QueueNames(), func(all map[string][]admin.Stored) bool { return distinct(all) < p.sent })
	return distinct(contents.Found), contents, err
}

// requireInjected fails unless the proxy has injected each of the faults.
func (p *proxied) requireInjected(t *testing.T, faults ...string) {
	t.Helper()
	for _, fault := range faults {
		if p.proxy.Injected()[fault] == 0 {
			t.Errorf("%s was not injected: %v", fault, p.proxy.Injected())
		}
	}
}

//go:build all

package kafka_test

import (
	"crypto/rand"
	"errors"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/kafka"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
)

// Kafka never expires a share group, so one with a dead member would remain forever.
func TestRemove_shareGroupWithDeadMember(t *testing.T) {
	t.Parallel()
	b := openShared(t, brokertest.Options{})
	t.Cleanup(b.Close)
	ns, plan := brokertest.Provision(t, b, func(s *topology.Settings) { s.Strategy = topology.Requeue })
	c := must.Get(ns.Driver(0).OpenConsumer(t.Context(), "test", broker.ConsumerOptions{Queue: plan.Work, Tag: "test", Prefetch: 1}))(t)
	groups := func() []string {
		t.Helper()
		return must.Get(b.(*kafka.Broker).ShareGroups(t.Context(), ns.Scope()))(t)
	}
	rabbittest.Eventually(t, "the consumer creates a group", func() bool {
		must.Do(t, c.Err())
		return len(groups()) == 1
	})
	c.Abort()
	<-c.Done()
	must.Do(t, ns.Remove(t.Context()))
	if left := groups(); len(left) != 0 {
		t.Errorf("groups left: %v", left)
	}
	if c, err := ns.Driver(0).OpenConsumer(t.Context(), "test", broker.ConsumerOptions{Queue: plan.Work, Tag: "test", Prefetch: 1}); err == nil {
		t.Errorf("a queue that is gone was consumed: %v", c.Close(t.Context()))
	}
	if created := groups(); len(created) != 0 {
		t.Errorf("a consumer of a deleted topic created the groups %v", created)
	}
}

func TestProvision_rejectedLockDuration(t *testing.T) {
	t.Parallel()
	b := must.Get(kafka.Open(kafka.Config{URIs: []string{server(t)}, Lease: time.Hour}, kafka.Topics{Share: true}))(t)
	t.Cleanup(b.Close)
	_, err := b.Provision(t.Context(), "test-"+strings.ToLower(rand.Text()), sharePlan(t, b))
	if !errors.Is(err, broker.ErrUnavailable) || !strings.Contains(err.Error(), "a lock duration of 1h0m0s (three times workers.heartbeat)") {
		t.Error(err)
	}
}

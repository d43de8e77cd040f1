//go:build all

package kafka_test

import (
	"errors"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"spillway/internal/broker"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/kafka"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/stack"
	"spillway/internal/testutil/must"
)

// TestCluster kills the node that coordinates the group and leads a partition, and leaves it down.
// The default failover of 9 s is longer than the publisher's unreachableTimeout and the consumer's
// session timeout.
func TestCluster(t *testing.T) {
	t.Parallel()
	s := startKafka(t, stack.Options{Nodes: 3, KafkaTuning: "offsets.topic.num.partitions=1\n"})
	uris, _ := s.Addresses().BrokerURIs(stack.Kafka)
	b := openWith(t, kafka.Config{URIs: uris, Lease: 8 * time.Second}, kafka.Topics{Partitions: 3})
	f, other := provision(t, b), adminOf(t, uris[0])

	t.Run("topics have the default replication", func(t *testing.T) {
		topic := must.Get(other.ListTopics(t.Context(), f.workTopic()))(t)[f.workTopic()]
		minISR := ""
		for _, c := range must.Get(other.DescribeTopicConfigs(t.Context(), f.workTopic()))(t)[0].Configs {
			if c.Key == "min.insync.replicas" {
				minISR = c.MaybeValue()
			}
		}
		if n := topic.Partitions.NumReplicas(); n != 3 || minISR != "2" {
			t.Errorf("%d replicas and min.insync.replicas %s, want 3 and 2", n, minISR)
		}
	})

	const before, all = 30, 60
	var got brokertest.Settlements
	p := f.publisher(&got, nil)
	f.publish(p, 0, before, 1)
	eventually(t, "the first messages are confirmed", func() bool { return got.Count() == before })
	eventually(t, "all replicas are in sync", func() bool { return f.CheckHealth(t.Context()) == nil })
	c := f.consumer("worker")
	f.receive(c, before)
	must.Get(f.Depth(t.Context(), f.plan.Work))(t) // the client now knows the coordinator
	leader := must.Get(f.Leader(t.Context()))(t)
	victim := s.Addresses().Nodes[must.Get(strconv.Atoi(leader))(t)-1]
	seeded := openWith(t, kafka.Config{URIs: []string{victim.Kafka}}, kafka.Topics{})
	_, _, err := seeded.ServerInfo(t.Context())
	must.Do(t, err)
	must.Do(t, s.Signal(t.Context(), victim.Service, syscall.SIGKILL))
	f.publish(p, before, all, 1)

	t.Run("the audit outlasts a dead coordinator", func(t *testing.T) {
		if found := must.Get(f.Read(t.Context(), []string{f.plan.Work}, nil))(t).Found[f.plan.Work]; len(found) < before {
			t.Errorf("%d messages were found, want at least %d", len(found), before)
		}
	})
	t.Run("the publisher keeps its client and writes no duplicate", func(t *testing.T) {
		eventually(t, "all messages are settled", func() bool { return got.Count() == all })
		stored := len(must.Get(f.Read(t.Context(), []string{f.plan.Work}, nil))(t).Found[f.plan.Work])
		if n := len(got.Of(broker.Confirmed)); n != all || stored != all || p.Err() != nil {
			t.Errorf("of %d messages %d are confirmed and %d stored; the publisher's error is %v", all, n, stored, p.Err())
		}
	})
	t.Run("the loss of the node is seen", func(t *testing.T) {
		if missing, now := f.NodesDown(t.Context()), must.Get(f.Leader(t.Context()))(t); missing != 1 || now == leader || f.CheckHealth(t.Context()) == nil {
			t.Errorf("%d nodes are missing, and the leader went from %s to %s", missing, leader, now)
		}
	})
	t.Run("the only given broker may be the dead one", func(t *testing.T) {
		if depth := must.Get(seeded.Attach(f.Scope()).Depth(t.Context(), f.plan.Work))(t); depth.Ready != all {
			t.Errorf("%d messages are ready, want %d", depth.Ready, all)
		}
	})
	t.Run("the consumer keeps its membership", func(t *testing.T) {
		rest := f.receive(c, all-before)
		must.Do(t, c.Ack(rest[len(rest)-1].Tag, true))
		eventually(t, "the acks are committed", func() bool {
			must.Do(t, c.Err())
			return len(must.Get(f.Read(t.Context(), []string{f.plan.Work}, nil))(t).Found[f.plan.Work]) == 0
		})
	})
	t.Run("too few replicas in sync are refused before the load", func(t *testing.T) {
		alive := slices.DeleteFunc(uris, func(uri string) bool { return uri == victim.Kafka })
		strict := openWith(t, kafka.Config{URIs: alive}, kafka.Topics{MinReplicas: 3})
		_, err := strict.Provision(t.Context(), "strict", must.Get(strict.Plan("", rabbittest.Settings("4")))(t))
		if !errors.Is(err, kerr.NotEnoughReplicas) {
			t.Errorf("got %v, want the broker's reason", err)
		}
	})
}

//go:build all

package kafka_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/kafka"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
)

// park writes a copy of a message to the parking topic.
func (s *hosted) park(client *kgo.Client, seq int64) {
	s.t.Helper()
	id := kgo.RecordHeader{Key: "message-id", Value: []byte(brokertest.MessageID(s, seq))}
	must.Do(s.t, client.ProduceSync(s.t.Context(), &kgo.Record{Topic: s.names["parking"], Headers: []kgo.RecordHeader{id}}).FirstErr())
}

func TestRead_findsOnlyCommittedRecords(t *testing.T) {
	t.Parallel()
	ctx, s := t.Context(), host(t, topology.Path{Work: "orders"})
	first, second := s.client(kgo.TransactionalID(s.Scope()+"-1")), s.client(kgo.TransactionalID(s.Scope()+"-2"))
	begin := func(client *kgo.Client, seq int64) {
		must.Do(t, client.BeginTransaction())
		s.park(client, seq)
	}
	begin(first, 1)
	must.Do(t, first.EndTransaction(ctx, kgo.TryAbort))
	begin(first, 2) // stays open, before a committed record
	begin(second, 3)
	must.Do(t, second.EndTransaction(ctx, kgo.TryCommit))
	var parked []admin.Stored
	eventually(t, "the commit marker is written", func() bool {
		parked = must.Get(s.Read(ctx, s.plan.QueueNames(), func(map[string][]admin.Stored) bool { return false }))(t).Found[s.plan.Parking]
		return len(parked) > 0
	})
	if len(parked) != 1 || parked[0].Sequence(s.Scope()[len(admin.ScopePrefix):]) != 3 {
		t.Errorf("parked: %v, want only message 3", parked)
	}
	brokertest.CheckDoubt(t, s, s.plan, "a transaction in orders-parking is still open")
}

func TestRead_incompleteWithCopyWithoutID(t *testing.T) {
	t.Parallel()
	s := host(t, topology.Path{Work: "orders"})
	client := s.client()
	s.park(client, 1)
	must.Do(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: s.names["parking"]}).FirstErr())
	brokertest.CheckDoubt(t, s, s.plan, "1 messages in orders-parking have no id of this run")
}

// strays needs a private server, because a new topic affects the audit of every run on it.
func strays(t *testing.T, uri string) {
	t.Helper()
	ctx, cluster := t.Context(), adminOf(t, uri)
	hostAs := func(uri string) *hosted {
		return hostOn(t, openWith(t, kafka.Config{URIs: []string{uri}}, kafka.Topics{Partitions: 1}), topology.Path{Work: "orders"})
	}
	createTopic(t, cluster, "older")
	must.Get(cluster.CreateACLs(ctx, kadm.NewACLs().Topics("older", "newer").Operations(kadm.OpDescribe).Allow("User:strays").
		ResourcePatternType(kadm.ACLPatternLiteral)))(t)
	topics, groups := documentedACLs()
	s, denied := hostAs(uri), hostAs(addUser(t, uri, "strays", topics, groups))
	client := s.client()
	write := func(topic, value string) {
		must.Do(t, client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr())
	}

	write("older", "from another user")
	brokertest.CheckDoubt(t, denied, denied.plan, "")
	createTopic(t, cluster, "newer")
	write("newer", "an event about "+brokertest.MessageID(s, 1))
	brokertest.CheckDoubt(t, s, s.plan, "")
	brokertest.CheckDoubt(t, denied, denied.plan, "may have written to topic newer")
	write("older", `{"failed": "`+brokertest.MessageID(s, 0)+`"}`)
	brokertest.CheckDoubt(t, s, s.plan, "wrote missing messages to topic older")
	write("newer", "without an id")
	brokertest.CheckDoubt(t, s, s.plan, "may have written to topic newer")

	searching, learnt := s.Namespace.(admin.Searching), admin.Fills{}
	searching.SetOutputs(admin.Outputs{Learnt: learnt})
	must.Get(s.Read(ctx, s.plan.QueueNames(), func(map[string][]admin.Stored) bool { return false }))(t)
	searching.SetOutputs(admin.Outputs{Declared: []string{"older"}, Steady: learnt.Filled(4), BodyBytes: 1000})
	brokertest.CheckDoubt(t, s, s.plan, "")
	var read kadm.Offsets
	read.AddOffset("newer", 0, 1, -1)
	must.Do(t, cluster.CommitAllOffsets(ctx, "second-stage", read))
	brokertest.CheckDoubt(t, s, s.plan, "outputs: [newer]")
}

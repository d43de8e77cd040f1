//go:build all

package kafka_test

import (
	"cmp"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/kafka"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/stack"
	"spillway/internal/testutil/must"
)

// defaultsWithACLs leaves Kafka at its defaults, except for what a single node needs, and for users
// with ACLs.
const defaultsWithACLs = `offsets.topic.replication.factor=1
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:spillway
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512
listener.name.clients.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
listener.name.controller.sasl.enabled.mechanisms=PLAIN
`

// defaultMinLease is the default of group.min.session.timeout.ms.
const defaultMinLease = 6 * time.Second

// TestDefaultServer groups the tests that need a server with default settings, since one takes
// seconds to start.
func TestDefaultServer(t *testing.T) {
	t.Parallel()
	uri := startKafka(t, stack.Options{KafkaTuning: defaultsWithACLs}).Addresses().Kafka
	for name, test := range map[string]func(*testing.T, string){
		"conformance": conformance, "assignment": assignment, "rights": acls, "refusals": rejectedSettings, "quota": quota, "strays": strays,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, uri)
		})
	}
}

func conformance(t *testing.T, uri string) {
	t.Helper()
	brokertest.Run(t, brokertest.Subject{
		Broker: "Kafka",
		Open: func(tb testing.TB, o brokertest.Options) admin.Broker {
			tb.Helper()
			o.Server = cmp.Or(o.Server, &stack.Addresses{Kafka: uri})
			return openBroker(tb, o)
		},
		Invalidate: func(p *topology.Plan) { p.Queues[len(p.Queues)-1].Intended["message-ttl"] = int64(-5) },
		Lease:      defaultMinLease,
	})
}

// assignment opens two consumers concurrently, for which Kafka delays the first rebalance by 6 s.
func assignment(t *testing.T, uri string) {
	t.Helper()
	f, groups := provision(t, openWith(t, kafka.Config{URIs: []string{uri}}, kafka.Topics{Partitions: 2})), adminOf(t, uri)
	var opening sync.WaitGroup
	for _, name := range []string{"first", "second"} {
		opening.Go(func() { f.consumer(name) })
	}
	opening.Wait()
	all := must.Get(groups.DescribeGroups(t.Context(), f.workTopic()))(t)
	if state, assigned := all[f.workTopic()].State, all.AssignedPartitions()[f.workTopic()]; state != "Stable" || len(assigned) != 2 {
		t.Errorf("the group is %s with the partitions %v", state, assigned)
	}
}

// wantProvisionError provisions a run, and checks the error and that no topic is left.
func wantProvisionError(t *testing.T, uri string, b admin.Broker, runID string, kind error, text string) {
	t.Helper()
	_, err := b.Provision(t.Context(), runID, must.Get(b.Plan("", rabbittest.Settings("4")))(t))
	if !errors.Is(err, kind) || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %v with %q", err, kind, text)
	}
	t.Log(err)
	for topic := range must.Get(adminOf(t, uri).ListTopics(t.Context()))(t) {
		if strings.HasPrefix(topic, admin.ScopeOf(runID)) {
			t.Errorf("topic %s is left", topic)
		}
	}
}

func acls(t *testing.T, uri string) {
	t.Helper()
	type ops = []kadm.ACLOperation
	topics, groups := documentedACLs()
	for name, row := range map[string]struct {
		topics, groups ops
		want           string
	}{
		"group-read":     {topics, ops{kadm.OpDescribe}, "GROUP_AUTHORIZATION_FAILED"},
		"group-describe": {topics, ops{kadm.OpAlterConfigs}, "GROUP_AUTHORIZATION_FAILED"},
		"topic-describe": {ops{kadm.OpCreate}, groups, "TOPIC_AUTHORIZATION_FAILED"},
		"topic-create":   {ops{kadm.OpRead, kadm.OpWrite, kadm.OpDelete}, groups, "TOPIC_AUTHORIZATION_FAILED"},
		"topic-read":     {ops{kadm.OpCreate, kadm.OpWrite, kadm.OpDelete}, groups, "permission: READ on topic"},
		"topic-write":    {ops{kadm.OpCreate, kadm.OpRead, kadm.OpDelete}, groups, "permission: WRITE on topic"},
		"topic-delete":   {ops{kadm.OpCreate, kadm.OpRead, kadm.OpWrite}, groups, "permission: DELETE on topic"},
	} {
		t.Run("without "+name, func(t *testing.T) {
			b := openWith(t, kafka.Config{URIs: []string{addUser(t, uri, name, row.topics, row.groups)}}, kafka.Topics{})
			wantProvisionError(t, uri, b, name, broker.ErrPermissionDenied, row.want)
		})
	}
	t.Run("the documented ones suffice, and a revoked one is named", func(t *testing.T) {
		f := provision(t, openWith(t, kafka.Config{URIs: []string{addUser(t, uri, "documented", topics, groups)}}, kafka.Topics{}))
		f.fill(2)
		c := f.consumer("worker")
		must.Do(t, c.Ack(f.receive(c, 2)[0].Tag, false))
		must.Do(t, c.Close(t.Context()))
		if found := must.Get(f.Read(t.Context(), []string{f.plan.Work}, nil))(t).Found[f.plan.Work]; len(found) != 1 {
			t.Errorf("%d messages are left, want 1", len(found))
		}
		c = f.consumer("worker")
		deny := kadm.NewACLs().Groups(f.workTopic()).Operations(kadm.OpRead).Deny("User:documented").ResourcePatternType(kadm.ACLPatternLiteral)
		must.Get(adminOf(t, uri).CreateACLs(t.Context(), deny))(t)
		eventually(t, "the consumer ends", func() bool { return c.Err() != nil })
		_, opening := f.Driver(0).OpenConsumer(t.Context(), "worker", broker.ConsumerOptions{Queue: f.plan.Work, Prefetch: 1})
		for _, err := range []error{c.Err(), opening} {
			if !errors.Is(err, broker.ErrPermissionDenied) || !strings.Contains(err.Error(), "GROUP_AUTHORIZATION_FAILED") {
				t.Errorf("got %v, want the broker's reason", err)
			}
		}
	})
}

func rejectedSettings(t *testing.T, uri string) {
	t.Helper()
	for name, row := range map[string]struct {
		lease  time.Duration
		topics kafka.Topics
		want   string
	}{
		"short-session": {lease: defaultMinLease / 2, want: "INVALID_SESSION_TIMEOUT"},
		"replicas":      {topics: kafka.Topics{Replicas: 2}, want: "INVALID_REPLICATION_FACTOR"},
		"min-replicas":  {topics: kafka.Topics{MinReplicas: 2}, want: "default replication factor is 1"},
	} {
		t.Run(name, func(t *testing.T) {
			wantProvisionError(t, uri, openWith(t, kafka.Config{URIs: []string{uri}, Lease: row.lease}, row.topics), name, broker.ErrUnavailable, row.want)
		})
	}
}

// pauses records back pressure.
type pauses struct {
	mu     sync.Mutex
	since  time.Time // zero outside of a pause
	total  time.Duration
	reason string
}

func (p *pauses) Blocked(blocked bool, reason string, at time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if blocked {
		p.since, p.reason = at, reason
		return
	}
	p.since, p.total = time.Time{}, p.total+at.Sub(p.since)
}

// quota publishes 16 s worth of quota in one record. Kafka averages over 10 s, so it throttles for
// 6 s, which is longer than the publisher's response timeout.
func quota(t *testing.T, uri string) {
	t.Helper()
	const rate, heartbeat = 10_000, 3 * time.Second
	user := "throttled"
	must.Get(adminOf(t, uri).AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &user}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: rate}, {Key: "consumer_byte_rate", Value: rate}},
	}}))(t)
	topics, groups := documentedACLs()
	f := provision(t, openWith(t, kafka.Config{URIs: []string{addUser(t, uri, user, topics, groups)}}, kafka.Topics{}))
	var got brokertest.Settlements
	var flow pauses
	p := must.Get(f.Driver(heartbeat).OpenPublisher(t.Context(), "test", 10, got.Settled, &flow))(t)
	f.publish(p, 0, 1, 16*rate)
	eventually(t, "the first message is settled", func() bool { return got.Count() == 1 })
	f.publish(p, 1, 2, 1)
	must.Do(t, p.Close(t.Context()))
	if n := len(got.Of(broker.Confirmed)); n != 2 || flow.total < heartbeat*3/2 || !flow.since.IsZero() || !strings.Contains(flow.reason, "quota") {
		t.Errorf("%d of 2 messages are confirmed (%v), after %v of %q", n, p.Err(), flow.total, flow.reason)
	}
	f.consumer("worker")
	eventually(t, "the consumer is throttled", func() bool { return f.Namespace.(interface{ FetchThrottled() time.Duration }).FetchThrottled() > 0 })
}

package kafka

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

// DefaultLease is the default session timeout, and the record lock duration of a share group.
const DefaultLease = 30 * time.Second

// Product is the broker's display name.
const Product = "Apache Kafka"

// Topics configures the topics of a run.
type Topics struct {
	Share       bool          // the workers form a share group instead of a consumer group
	Partitions  int           // partitions per work or retry topic; caps a consumer group's active members; 0 means 1
	Replicas    int           // replication factor; 0 means the cluster default
	MinReplicas int           // min.insync.replicas; 0 means the cluster default
	Retention   time.Duration // retention.ms, which also deletes unread records; 0 means unlimited
}

// Broker implements admin.Broker for one Kafka cluster.
type Broker struct {
	admin.Scoped

	driver *Driver
	topics Topics
	client *adminClient
}

var _ admin.Broker = (*Broker)(nil)

// Open validates the configuration. It does not connect.
func Open(c Config, t Topics) (*Broker, error) {
	driver, err := New(c)
	if err != nil {
		return nil, err
	}
	t.Partitions = cmp.Or(t.Partitions, 1)
	if t.Replicas == 1 { // with one replica, a higher default min.insync.replicas could never be met
		t.MinReplicas = cmp.Or(t.MinReplicas, 1)
	}
	b := &Broker{driver: driver, topics: t, client: &adminClient{driver: driver}}
	b.Scoped = admin.Scoped{DefaultScope: c.Scope, Open: func(scope string) admin.Namespace { return b.namespace(scope) }}
	return b, nil
}

// Hosts returns the hosts of the bootstrap servers. There are no others, since Kafka has no
// separate management API. It implements admin.Broker.
func (b *Broker) Hosts() (messages, others []string) {
	for _, e := range b.driver.endpoints {
		messages = append(messages, e.host)
	}
	return messages, nil
}

// ServerInfo implements admin.Broker. Kafka does not report its version, so it is inferred from the
// supported API versions. ServerInfo fails, before anything is created, if the cluster advertises a
// host that is not allowed.
func (b *Broker) ServerInfo(ctx context.Context) (product, version string, err error) {
	brokers, err := b.brokers(ctx)
	if err != nil {
		return "", "", err
	}
	addresses := make([]string, len(brokers))
	for i, node := range brokers {
		if err := b.driver.checkHost(node.Host); err != nil {
			return "", "", err
		}
		addresses[i] = net.JoinHostPort(node.Host, strconv.Itoa(int(node.Port)))
	}
	b.driver.observed.brokers.Store(&addresses)
	var versions *kmsg.ApiVersionsResponse
	if err := b.client.retry(ctx, func(c *adminConn) (err error) {
		versions, err = kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, c.Client)
		return apiError("get API versions", err)
	}); err != nil {
		return "", "", err
	}
	version, err = versionOf(kversion.FromApiVersionsResponse(versions))
	return Product, version, err
}

// The oldest supported release, and its version of the CreateTopics API. The driver needs two
// features of Kafka 2.4: default replication in CreateTopics (KIP-464), and the removal of members
// by LeaveGroup (KIP-345).
const (
	oldestVersion      = "2.4"
	oldestCreateTopics = 4
)

// versionOf infers the release from the supported API versions and rejects one that is too old.
func versionOf(supported *kversion.Versions) (string, error) {
	version := strings.TrimPrefix(supported.VersionGuess(), "v")
	if newest, _ := supported.LookupMaxKeyVersion(kmsg.CreateTopics.Int16()); newest < oldestCreateTopics {
		return "", fmt.Errorf("%w: it is %s %s; use %s or later", broker.ErrTooOld, Product, version, oldestVersion)
	}
	return version, nil
}

func (b *Broker) brokers(ctx context.Context) (brokers kadm.BrokerDetails, err error) {
	err = b.client.retry(ctx, func(c *adminConn) error {
		metadata, err := c.admin.BrokerMetadata(ctx)
		brokers = metadata.Brokers
		return apiError("list brokers", err)
	})
	return brokers, err
}

// Plan builds the topology for the settings, and rejects what Kafka does not support. It implements
// admin.Broker.
func (b *Broker) Plan(_ string, s topology.Settings) (*topology.Plan, error) {
	plan, err := topology.Build(s)
	if err == nil {
		err = b.checkPlan(plan)
	}
	return plan, err
}

// Nodes returns the number of brokers in the cluster. It implements admin.Broker.
func (b *Broker) Nodes(ctx context.Context) (int, error) {
	brokers, err := b.brokers(ctx)
	return len(brokers), err
}

// Runs returns the number of runs that have topics on the cluster. It implements admin.Broker.
func (b *Broker) Runs(ctx context.Context) (int, error) {
	scopes, err := b.scopes(ctx)
	return len(scopes), err
}

// scopes returns the topics of every run, by scope.
func (b *Broker) scopes(ctx context.Context) (map[string][]string, error) {
	topics, err := b.client.listTopics(ctx)
	if err != nil {
		return nil, err
	}
	scopes := map[string][]string{}
	for _, topic := range topics {
		if scope, _, _ := strings.Cut(*topic.Topic, topicSeparator); strings.HasPrefix(scope, admin.ScopePrefix) {
			scopes[scope] = append(scopes[scope], *topic.Topic)
		}
	}
	return scopes, nil
}

// Check tests that the cluster can be reached and accepts the login. It implements admin.Broker.
func (b *Broker) Check(ctx context.Context) []admin.Check {
	return admin.ReachabilityChecks(b.ServerInfo(ctx))
}

func (b *Broker) namespace(scope string) *namespace {
	return &namespace{Defaults: Product, client: b.client, driver: b.driver.withScope(scope), topics: b.topics}
}

// Close implements admin.Broker.
func (b *Broker) Close() { b.client.close() }

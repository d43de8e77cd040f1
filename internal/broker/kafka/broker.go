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

// DefaultLease is how long a consumer that has gone without a word has its partitions.
const DefaultLease = 30 * time.Second

// Product is what the broker is called.
const Product = "Apache Kafka"

// Topics say how a run has its topics.
type Topics struct {
	Share       bool          // whether the workers are a share group, and not a consumer group
	Partitions  int           // of the work queue and of each retry tier: so many consumers of a consumer group work at a time; 0 is 1
	Replicas    int           // brokers that have each message; 0 is the cluster's default
	MinReplicas int           // of them, that must have it before it is confirmed; 0 is the cluster's default
	Retention   time.Duration // after which messages are removed, read or not; 0 is never
}

// Broker is one cluster behind the control port.
type Broker struct {
	admin.Scoped

	driver *Driver
	topics Topics
	client *client
}

var _ admin.Broker = (*Broker)(nil)

// Open checks the addresses. It dials nothing.
func Open(c Config, t Topics) (*Broker, error) {
	driver, err := New(c)
	if err != nil {
		return nil, err
	}
	t.Partitions = cmp.Or(t.Partitions, 1)
	if t.Replicas == 1 { // a higher default of the cluster could never be met
		t.MinReplicas = cmp.Or(t.MinReplicas, 1)
	}
	b := &Broker{driver: driver, topics: t, client: &client{driver: driver}}
	b.Scoped = admin.Scoped{Usual: c.Scope, Open: func(scope string) admin.Site { return b.site(scope) }}
	return b, nil
}

// Hosts implements admin.Broker.
func (b *Broker) Hosts() (messages, others []string) { return b.driver.Hosts(), nil }

// About implements admin.Broker. Brokers do not tell their version: it is read off what they can do. A cluster that leads to hosts nobody has named is
// refused here, before anything is made.
func (b *Broker) About(ctx context.Context) (product, version string, err error) {
	brokers, err := b.brokers(ctx)
	if err != nil {
		return "", "", err
	}
	addresses := make([]string, len(brokers))
	for i, one := range brokers {
		if err := b.driver.checkHost(one.Host); err != nil {
			return "", "", err
		}
		addresses[i] = net.JoinHostPort(one.Host, strconv.Itoa(int(one.Port)))
	}
	b.driver.seen.brokers.Store(&addresses)
	var versions *kmsg.ApiVersionsResponse
	if err := b.client.ask(ctx, func(c *questions) (err error) {
		versions, err = kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, c.Client)
		return apiError("ask for the version", err)
	}); err != nil {
		return "", "", err
	}
	version, err = versionOf(kversion.FromApiVersionsResponse(versions))
	return Product, version, err
}

// Kafka 2.4 added default replication to CreateTopics (KIP-464), and the removal of members to LeaveGroup (KIP-345).
const (
	oldestVersion      = "2.4"
	oldestCreateTopics = 4
)

// versionOf guesses the release from the requests that a broker supports, and refuses one that is too old.
func versionOf(supported *kversion.Versions) (string, error) {
	version := strings.TrimPrefix(supported.VersionGuess(), "v")
	if newest, _ := supported.LookupMaxKeyVersion(kmsg.CreateTopics.Int16()); newest < oldestCreateTopics {
		return "", fmt.Errorf("%w: it is %s %s; use %s or later", broker.ErrTooOld, Product, version, oldestVersion)
	}
	return version, nil
}

func (b *Broker) brokers(ctx context.Context) (brokers kadm.BrokerDetails, err error) {
	err = b.client.ask(ctx, func(c *questions) error {
		all, err := c.admin.BrokerMetadata(ctx)
		brokers = all.Brokers
		return apiError("ask for the brokers", err)
	})
	return brokers, err
}

// Plan implements admin.Broker.
func (b *Broker) Plan(_ string, s topology.Settings) (*topology.Plan, error) {
	plan, err := topology.Build(s)
	if err == nil {
		err = b.check(plan)
	}
	return plan, err
}

// Nodes implements admin.Broker.
func (b *Broker) Nodes(ctx context.Context) (int, error) {
	brokers, err := b.brokers(ctx)
	return len(brokers), err
}

// Runs implements admin.Broker.
func (b *Broker) Runs(ctx context.Context) (int, error) {
	scopes, err := b.scopes(ctx)
	return len(scopes), err
}

// scopes returns those of all runs, with the topics of each.
func (b *Broker) scopes(ctx context.Context) (map[string][]string, error) {
	var all []kmsg.MetadataResponseTopic
	if err := b.client.ask(ctx, func(c *questions) (err error) {
		all, err = topics(ctx, c.Client)
		return apiError("list the topics", err)
	}); err != nil {
		return nil, err
	}
	scopes := map[string][]string{}
	for _, topic := range all {
		if scope, _, _ := strings.Cut(*topic.Topic, topicSeparator); strings.HasPrefix(scope, admin.ScopePrefix) {
			scopes[scope] = append(scopes[scope], *topic.Topic)
		}
	}
	return scopes, nil
}

// Check implements admin.Broker.
func (b *Broker) Check(ctx context.Context) []admin.Check { return admin.Answers(b.About(ctx)) }

func (b *Broker) site(scope string) *site {
	return &site{Lacks: Product, client: b.client, driver: b.driver.withScope(scope)}
}

// Close implements admin.Broker.
func (b *Broker) Close() { b.client.close() }

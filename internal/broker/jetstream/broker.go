package jetstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

// DefaultLease is the default AckWait: the time until a dead worker's deliveries are redelivered.
// This package also calls AckWait the lease.
const DefaultLease = 30 * time.Second

// Product is the broker's display name.
const Product = "NATS JetStream"

// Options configures the streams and consumers of a run.
type Options struct {
	Lease    time.Duration // AckWait; 0 means DefaultLease
	Replicas int           // replica count of each stream; 0 means 1
	MaxBytes int64         // size limit per stream; 0 means unlimited, unless the account requires a limit

	MaxAckPending int  // limit on the work queue's unacked messages; 0 means unlimited
	MaxDeliver    bool // the server, not the workers, enforces the work queue's delivery limit
}

// Broker implements admin.Broker for one NATS server or cluster.
type Broker struct {
	admin.Scoped

	driver  *Driver
	options Options
	client  *adminClient
	watcher *adminClient // see service.client
}

var _ admin.Broker = (*Broker)(nil)

// Open validates the configuration. It does not connect.
func Open(c Config, o Options) (*Broker, error) {
	driver, err := New(c)
	if err != nil {
		return nil, err
	}
	o.Lease, o.Replicas = cmp.Or(o.Lease, DefaultLease), cmp.Or(o.Replicas, 1)
	b := &Broker{driver: driver, options: o, client: &adminClient{driver: driver}, watcher: &adminClient{driver: driver}}
	b.Scoped = admin.Scoped{DefaultScope: c.Scope, Open: func(scope string) admin.Namespace { return b.namespace(scope) }}
	return b, nil
}

// Hosts implements admin.Broker. It returns the hosts of the configured addresses, the only ones
// that are contacted.
func (b *Broker) Hosts() (messages, others []string) {
	for _, e := range b.driver.endpoints {
		messages = append(messages, e.host)
	}
	return messages, nil
}

// ServerInfo implements admin.Broker. It fails if the server is too old or the account has no
// JetStream.
func (b *Broker) ServerInfo(ctx context.Context) (product, version string, err error) {
	c, api, err := b.client.open(ctx)
	if err != nil {
		return "", "", err
	}
	if err := checkVersion(c); err != nil {
		return "", "", err
	}
	if _, err := retryInCluster(ctx, c, api.AccountInfo); err != nil {
		return "", "", apiError(c, "get account info", err)
	}
	return Product, c.ConnectedServerVersion(), nil
}

// Plan implements admin.Broker. It builds the topology and rejects what JetStream cannot support.
func (*Broker) Plan(_ string, s topology.Settings) (*topology.Plan, error) {
	plan, err := topology.Build(s)
	if err == nil {
		err = checkPlan(plan)
	}
	return plan, err
}

// Runs implements admin.Broker. It counts the work streams, each of which is named after its run's
// scope.
func (b *Broker) Runs(ctx context.Context) (n int, err error) {
	c, api, err := b.client.open(ctx)
	if err != nil {
		return 0, err
	}
	names, err := streamNames(ctx, c, api)
	for _, name := range names {
		if strings.HasPrefix(name, admin.ScopePrefix) && !strings.Contains(name, streamSeparator) {
			n++
		}
	}
	return n, err
}

// Check implements admin.Broker. It checks only that ServerInfo succeeds.
func (b *Broker) Check(ctx context.Context) []admin.Check {
	return admin.ReachabilityChecks(b.ServerInfo(ctx))
}

func (b *Broker) namespace(scope string) *namespace {
	return &namespace{Defaults: Product, client: b.client, driver: b.driver.withScope(scope), options: b.options}
}

// Close implements admin.Broker.
func (b *Broker) Close() {
	b.client.close()
	b.watcher.close()
}

const adminName = "spillway-admin"

// adminClient holds the connection for JetStream API requests, and reconnects on demand. It is safe
// for concurrent use.
type adminClient struct {
	driver *Driver

	mu   sync.Mutex
	conn *connection // nil before the first request; guarded by mu
}

func (a *adminClient) open(ctx context.Context) (*connection, jetstream.JetStream, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.conn == nil || a.conn.IsClosed() {
		conn, err := a.driver.connect(ctx, adminName)
		if err != nil {
			return nil, nil, err
		}
		a.conn = conn
	}
	api, err := jetstream.New(a.conn.Conn)
	return a.conn, api, err
}

func (a *adminClient) close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.conn != nil {
		a.conn.abort() // no request is in flight
		<-a.conn.closed
	}
}

// apiError wraps a JetStream API error with the operation and the matching sentinel of package
// broker or admin. It returns nil for nil.
func apiError(c *connection, what string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(c.failure(), nats.ErrPermissionViolation):
		return fmt.Errorf("%s: %w: %w", what, broker.ErrPermissionDenied, c.failure())
	case errors.Is(err, jetstream.ErrStreamNotFound), errors.Is(err, jetstream.ErrConsumerNotFound):
		return fmt.Errorf("%s: %w", what, admin.ErrNotFound)
	case errors.Is(err, nats.ErrNoResponders), errors.Is(err, jetstream.ErrJetStreamNotEnabled), errors.Is(err, jetstream.ErrJetStreamNotEnabledForAccount):
		return fmt.Errorf("%s: %w", what, errDisabled)
	case errors.Is(err, nats.ErrConnectionClosed):
		return fmt.Errorf("%s: %w", what, broker.ErrClosed)
	default:
		return fmt.Errorf("%s: %w", what, err)
	}
}

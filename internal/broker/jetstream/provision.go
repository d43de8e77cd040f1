package jetstream

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go/jetstream"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

const (
	// maxWaiting is a consumer's limit on pending pull requests. It exceeds what the workers of a
	// run can send.
	maxWaiting = 1 << 16
	// nonceMetadataKey is the key of a random value in each stream's metadata. Creating a stream again
	// with an identical config succeeds, so without that value a second run with the same id would
	// go undetected.
	nonceMetadataKey = "spillway-made"
)

// minVersion is the first release with message schedules and with the subject in "no responders"
// replies.
var minVersion = [2]int{2, 12}

// Provision implements admin.Broker. It creates the run's streams and consumers, and probes the
// permissions.
func (b *Broker) Provision(ctx context.Context, runID string, plan *topology.Plan) (admin.Namespace, error) {
	if err := errors.Join(checkPlan(plan), admin.CheckRunID(runID)); err != nil {
		return nil, err
	}
	ns := b.namespace(admin.ScopeOf(runID))
	ns.driver.scope.layout = newLayout(ns.Scope(), plan)
	if plan.Hosted {
		ns.service = &service{client: b.watcher, run: ns.driver.scope}
	}
	if plan.Literal != nil {
		if err := errors.Join(ns.service.watch(ctx, ""), ns.provisionLiteral(ctx)); err != nil {
			return nil, err // the next run deletes what is left
		}
		return ns, nil
	}
	created, err := ns.create(ctx, b.options)
	if err != nil {
		return nil, admin.Undo(ctx, err, func(ctx context.Context) error { return ns.delete(ctx, created) })
	}
	if plan.Hosted {
		_ = ns.service.watch(ctx, ns.Scope()) // the login need not be allowed to, and it only explains a failed start
	}
	return ns, nil
}

// checkPlan rejects a plan that JetStream does not support. Its errors wrap errors.ErrUnsupported and
// name the closest supported setting.
func checkPlan(plan *topology.Plan) error {
	if err := admin.RejectRabbitMQOnly(Product, plan); err != nil {
		return err
	}
	bounded := func(q topology.Queue) bool { return q.Name == plan.Work && q.MaxLength() > 0 }
	if len(plan.TierQueues()) > 0 && slices.ContainsFunc(plan.Queues, bounded) {
		return admin.Unsupported(Product, "topology.max_length with topology.strategy "+topology.TTLTiers,
			"a stream with scheduled messages cannot reject publishes when full; use strategy "+topology.DelayedRetry)
	}
	return nil
}

// create creates the streams and consumers. It returns the names of the streams it may have
// created, even on error.
func (ns *namespace) create(ctx context.Context, o Options) (created []string, err error) {
	c, api, err := ns.client.open(ctx)
	if err != nil {
		return nil, err
	}
	l := ns.driver.scope.layout
	if err := checkVersion(c); err != nil {
		return nil, err
	}
	streams, err := l.streams(ns.Scope())
	if err != nil {
		return nil, err
	}
	account, err := retryInCluster(ctx, c, api.AccountInfo)
	if err != nil {
		return nil, apiError(c, "get account info", err)
	}
	for _, config := range streams {
		config.Replicas = o.Replicas
		limitSize(&config, cmp.Or(o.MaxBytes, defaultMaxBytes(account, len(streams), o.Replicas)))
		_, err := api.CreateStream(ctx, config)
		if errors.Is(err, jetstream.ErrStreamNameAlreadyInUse) {
			return created, fmt.Errorf("%w: stream %q already exists; choose another run id", admin.ErrInUse, config.Name)
		}
		created = append(created, config.Name) // even on error: the request may have taken effect
		if err != nil {
			return created, apiError(c, fmt.Sprintf("create stream %q", config.Name), err)
		}
	}
	for _, q := range l.queues {
		if _, err := api.CreateConsumer(ctx, q.stream, l.consumerConfig(q, o)); err != nil {
			return created, apiError(c, fmt.Sprintf("create consumer %q on stream %q", q.consumer, q.stream), err)
		}
	}
	return created, l.probePermissions(ctx, c, o)
}

func checkVersion(c *connection) error {
	var version [2]int
	parsed, _ := fmt.Sscanf(c.ConnectedServerVersion(), "%d.%d", &version[0], &version[1])
	if parsed < 2 || slices.Compare(version[:], minVersion[:]) < 0 {
		return fmt.Errorf("%w: spillway needs NATS %d.%d or later, and %s is %s; upgrade it", broker.ErrTooOld, minVersion[0], minVersion[1], c.endpoint, c.ConnectedServerVersion())
	}
	return nil
}

// streams returns the stream configs of all queues, the work queue's first.
func (l *layout) streams(scope string) ([]jetstream.StreamConfig, error) {
	text, err := admin.WritePlan(l.plan)
	if err != nil {
		return nil, err
	}
	configs := []jetstream.StreamConfig{{Name: scope, Metadata: map[string]string{planMetadataKey: string(text)}}}
	for _, planned := range l.plan.Queues {
		q := l.queues[planned.Name]
		i := slices.IndexFunc(configs, func(c jetstream.StreamConfig) bool { return c.Name == q.stream })
		if i < 0 {
			i, configs = len(configs), append(configs, jetstream.StreamConfig{Name: q.stream, Metadata: map[string]string{}})
		}
		q.addTo(&configs[i])
	}
	for i := range configs {
		configs[i].Metadata[nonceMetadataKey] = rand.Text()
	}
	return configs, nil
}

// addTo adds the queue to a stream's config, such that its messages are kept until they are acked.
func (q *queue) addTo(c *jetstream.StreamConfig) {
	c.Subjects = append(c.Subjects, q.subject+".>")
	c.Retention, c.Storage, c.AllowDirect = jetstream.WorkQueuePolicy, jetstream.FileStorage, true
	if q.delay > 0 {
		c.AllowMsgSchedules = true
		return // a tier's TTL is a delay, not a MaxAge
	}
	if n := q.MaxLength(); n > 0 {
		c.MaxMsgs, c.Discard = n, jetstream.DiscardNew
	}
	c.MaxAge = q.TTL()
}

// workerGroup names the priority group of a single-active-consumer queue, and the queue group for
// advisories.
const workerGroup = "workers"

// consumerConfig returns the config of the consumer that all workers of a queue share. By default
// the workers enforce the delivery limit, because with MaxDeliver the server leaves the message in
// the stream and only publishes an advisory.
func (l *layout) consumerConfig(q *queue, o Options) jetstream.ConsumerConfig {
	if l.plan.Hosted { // keep NATS's defaults, because the service may update the consumer and some settings cannot be changed later
		if len(q.filters) > 1 {
			return jetstream.ConsumerConfig{Durable: q.consumer, FilterSubjects: q.filters, MaxAckPending: o.MaxAckPending}
		}
		return jetstream.ConsumerConfig{Durable: q.consumer, FilterSubject: q.filters[0], MaxAckPending: o.MaxAckPending}
	}
	c := jetstream.ConsumerConfig{
		Durable: q.consumer, FilterSubject: q.subject + ".>", AckPolicy: jetstream.AckExplicitPolicy, AckWait: o.Lease,
		MaxDeliver: -1, MaxAckPending: -1, MaxWaiting: maxWaiting, BackOff: q.Backoff(),
	}
	if slices.Contains(l.plan.WorkQueues(), q.Name) {
		c.MaxAckPending = cmp.Or(o.MaxAckPending, -1)
		if limit := q.DeliveryLimit(); o.MaxDeliver && limit != topology.Unlimited {
			c.MaxDeliver = int(limit) + 1
			c.BackOff = c.BackOff[:min(len(c.BackOff), c.MaxDeliver)] // the server rejects a longer list
		}
	}
	if q.SingleActive() { // one pending delivery preserves the order, even when another client takes over
		c.MaxAckPending = 1
		c.PriorityPolicy, c.PriorityGroups, c.PinnedTTL = jetstream.PriorityPolicyPinned, []string{workerGroup}, o.Lease
	}
	return c
}

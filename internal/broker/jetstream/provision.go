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
	// maxRequests is how many requests for messages may wait at a queue: more than all workers of a run have.
	maxRequests = 1 << 16
	// metadataMade is the key of a text that no other stream has. Without it the server would take a second run under the same id for a
	// repetition of the first.
	metadataMade = "spillway-made"
)

// minVersion is the first server that schedules messages, and names the subject of a publish that no stream took.
var minVersion = [2]int{2, 12}

// Provision implements admin.Broker.
func (b *Broker) Provision(ctx context.Context, runID string, plan *topology.Plan) (admin.Site, error) {
	if err := errors.Join(check(plan), admin.CheckRunID(runID)); err != nil {
		return nil, err
	}
	s := b.site(admin.ScopeOf(runID))
	s.driver.scope.layout = newLayout(s.Scope(), plan)
	made, err := s.make(ctx, b.options)
	if err != nil {
		return nil, admin.Undo(ctx, err, func(ctx context.Context) error { return s.delete(ctx, made) })
	}
	return s, nil
}

// check refuses what JetStream cannot have. Its errors wrap errors.ErrUnsupported and name the nearest setting that works.
func check(plan *topology.Plan) error {
	if err := admin.RefuseRabbitMQs(Product, plan); err != nil {
		return err
	}
	bounded := func(q topology.Queue) bool { return q.Name == plan.Work && q.MaxLength() > 0 }
	if len(plan.TierQueues()) > 0 && slices.ContainsFunc(plan.Queues, bounded) {
		return admin.Refuse(Product, "topology.max_length with topology.strategy "+topology.TTLTiers,
			"a stream that schedules messages has no limit; use strategy "+topology.DelayedRetry)
	}
	return nil
}

// make makes streams and consumers, and returns the names of the streams, also with an error.
func (s *site) make(ctx context.Context, o Options) (made []string, err error) {
	c, api, err := s.client.open(ctx)
	if err != nil {
		return nil, err
	}
	l := s.driver.scope.layout
	if err := checkVersion(c); err != nil {
		return nil, err
	}
	streams, err := l.streams(s.Scope())
	if err != nil {
		return nil, err
	}
	account, err := retryInCluster(ctx, c, api.AccountInfo)
	if err != nil {
		return nil, apiError(c, "ask for the account", err)
	}
	for _, config := range streams {
		config.Replicas = o.Replicas
		limitSize(&config, cmp.Or(o.MaxBytes, requiredSize(account, len(streams), o.Replicas)))
		_, err := api.CreateStream(ctx, config)
		if errors.Is(err, jetstream.ErrStreamNameAlreadyInUse) {
			return made, fmt.Errorf("%w: stream %q exists already: choose another run id", admin.ErrOccupied, config.Name)
		}
		made = append(made, config.Name) // also after an error: it may come after the server did it
		if err != nil {
			return made, apiError(c, fmt.Sprintf("make stream %q", config.Name), err)
		}
	}
	for _, q := range l.queues {
		if _, err := api.CreateConsumer(ctx, q.stream, l.consumerConfig(q, o)); err != nil {
			return made, apiError(c, fmt.Sprintf("make consumer %q of stream %q", q.consumer, q.stream), err)
		}
	}
	return made, l.probeRights(ctx, c, o)
}

func checkVersion(c *connection) error {
	var version [2]int
	known, _ := fmt.Sscanf(c.ConnectedServerVersion(), "%d.%d", &version[0], &version[1])
	if known < 2 || slices.Compare(version[:], minVersion[:]) < 0 {
		return fmt.Errorf("%w: spillway needs NATS %d.%d or later, and %s is %s; upgrade it", broker.ErrTooOld, minVersion[0], minVersion[1], c.at, c.ConnectedServerVersion())
	}
	return nil
}

// streams returns the streams of all queues, that of the work queue first.
func (l *layout) streams(scope string) ([]jetstream.StreamConfig, error) {
	text, err := admin.WritePlan(l.plan)
	if err != nil {
		return nil, err
	}
	all := []jetstream.StreamConfig{{Name: scope, Metadata: map[string]string{metadataPlan: string(text)}}}
	for _, one := range l.plan.Queues {
		q := l.queues[one.Name]
		i := slices.IndexFunc(all, func(c jetstream.StreamConfig) bool { return c.Name == q.stream })
		if i < 0 {
			i, all = len(all), append(all, jetstream.StreamConfig{Name: q.stream, Metadata: map[string]string{}})
		}
		q.addTo(&all[i])
	}
	for i := range all {
		all[i].Metadata[metadataMade] = rand.Text()
	}
	return all, nil
}

// addTo has a stream keep the queue's messages until they are acked.
func (q *queue) addTo(c *jetstream.StreamConfig) {
	c.Subjects = append(c.Subjects, q.subject+".>")
	c.Retention, c.Storage, c.AllowDirect = jetstream.WorkQueuePolicy, jetstream.FileStorage, true
	if q.delay > 0 {
		c.AllowMsgSchedules = true
		return // its delay is no limit to the age
	}
	if n := q.MaxLength(); n > 0 {
		c.MaxMsgs, c.Discard = n, jetstream.DiscardNew
	}
	c.MaxAge = q.TTL()
}

// singleGroup is what the server calls those of whom one has a queue.
const singleGroup = "workers"

// consumerConfig returns the consumer that all workers of a queue share. By default the workers enforce the delivery limit: the server would leave the
// message in the stream, and only an advisory says so.
func (l *layout) consumerConfig(q *queue, o Options) jetstream.ConsumerConfig {
	if l.plan.Hosted { // NATS's defaults: the service may update the consumer, and some settings cannot be changed
		return jetstream.ConsumerConfig{Durable: q.consumer, FilterSubject: q.subject + ".>", MaxAckPending: o.MaxAckPending}
	}
	c := jetstream.ConsumerConfig{
		Durable: q.consumer, FilterSubject: q.subject + ".>", AckPolicy: jetstream.AckExplicitPolicy, AckWait: o.Lease,
		MaxDeliver: -1, MaxAckPending: -1, MaxWaiting: maxRequests, BackOff: q.Backoff(),
	}
	if slices.Contains(l.plan.WorkQueues(), q.Name) {
		c.MaxAckPending = cmp.Or(o.MaxAckPending, -1)
		if limit := q.DeliveryLimit(); o.MaxDeliver && limit != topology.Unlimited {
			c.MaxDeliver = int(limit) + 1
			c.BackOff = c.BackOff[:min(len(c.BackOff), c.MaxDeliver)] // the server refuses more
		}
	}
	if q.SingleActive() { // one delivery at a time keeps the order, also when another consumer takes over
		c.MaxAckPending = 1
		c.PriorityPolicy, c.PriorityGroups, c.PinnedTTL = jetstream.PriorityPolicyPinned, []string{singleGroup}, o.Lease
	}
	return c
}

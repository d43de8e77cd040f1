package jetstream

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats.go/jetstream"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

// useLiteralNames names streams and subjects as the profile does. A service that takes a subject from
// a placeholder gets one with further tokens, as on a shared server. Otherwise the routing key is the
// subject of the run's messages.
func (l *layout) useLiteralNames() {
	literal, work, parking := l.plan.Literal, l.queues[l.plan.Work], l.queues[l.plan.Parking]
	work.stream, work.subject, parking.subject = work.consumer, work.Name, parking.Name
	parking.exact = !literal.Uses("parking")
	if parking.exact {
		parking.filters = []string{parking.Name}
	} else {
		parking.filters = []string{parking.Name + ".>"}
	}
	work.exact = !literal.Uses("queue")
	switch {
	case !work.exact:
		work.filters = []string{work.Name + ".>"}
	case len(literal.Keys) == 1:
		work.filters = []string{escapeKey(literal.Keys[0])}
	default: // the keys are only a sample
		work.filters = nil
		for _, key := range literal.Keys {
			first, _, more := strings.Cut(escapeKey(key), ".")
			if more {
				first += ".>"
			}
			work.filters = append(work.filters, first)
		}
		work.filters = slices.Compact(slices.Sorted(slices.Values(work.filters)))
	}
}

// workSubjects returns a sample of the subjects of the run's messages.
func (l *layout) workSubjects() (subjects []string) {
	for _, key := range l.plan.Literal.Keys {
		subjects = append(subjects, l.queues[l.plan.Work].subjectOf(key))
	}
	return subjects
}

// provisionLiteral deletes every stream of a server that belongs to the service, and stores the plan.
func (ns *namespace) provisionLiteral(ctx context.Context) error {
	c, api, err := ns.client.open(ctx)
	if err != nil {
		return err
	}
	names, err := streamNames(ctx, c, api)
	if err := errors.Join(err, ns.delete(ctx, names)); err != nil {
		return err
	}
	l := ns.driver.scope.layout
	configs, err := l.streams(ns.Scope())
	if err != nil {
		return err
	}
	plan := jetstream.StreamConfig{Name: ns.Scope(), Subjects: []string{ns.Scope() + ".>"}, Metadata: configs[0].Metadata, Replicas: ns.options.Replicas}
	if _, err := api.CreateStream(ctx, plan); err != nil {
		return apiError(c, fmt.Sprintf("create stream %q", plan.Name), err)
	}
	return ns.Provide(ctx, l.plan.Literal.Provided)
}

// Provide implements admin.Hosting. Without the run's consumer, the work stream retains by limits,
// because a work queue refuses most kinds of consumer.
func (ns *namespace) Provide(ctx context.Context, what topology.Provided) error {
	l := ns.driver.scope.layout
	work := l.queues[l.plan.Work]
	err := ns.delete(ctx, ns.provided)
	ns.provided = nil
	ns.service.reset()
	if err != nil || what == topology.ProvideNothing {
		return err
	}
	retention := jetstream.LimitsPolicy
	if what == topology.ProvideAll {
		retention = jetstream.WorkQueuePolicy
	}
	if err := ns.findOrCreate(ctx, work, work.consumer, retention); err != nil {
		return err
	}
	if what == topology.ProvideAll {
		c, api, err := ns.client.open(ctx)
		if err != nil {
			return err
		}
		if _, err := api.CreateConsumer(ctx, work.stream, l.consumerConfig(work, ns.options)); err != nil && !errors.Is(err, jetstream.ErrConsumerExists) {
			return apiError(c, fmt.Sprintf("create consumer %q on stream %q", work.consumer, work.stream), err)
		}
	}
	return ns.provideParking(ctx)
}

func (ns *namespace) provideParking(ctx context.Context) error {
	l := ns.driver.scope.layout
	parking := l.queues[l.plan.Parking]
	return ns.findOrCreate(ctx, parking, ns.Scope()+streamSeparator+parking.consumer, jetstream.LimitsPolicy)
}

// findOrCreate sets the stream of a queue to the one that has its subjects, which it creates if there is none.
func (ns *namespace) findOrCreate(ctx context.Context, q *queue, name string, retention jetstream.RetentionPolicy) error {
	c, api, err := ns.client.open(ctx)
	if err != nil {
		return err
	}
	if err := q.findStream(ctx, c, api, q.filters[0]); !errors.Is(err, admin.ErrNotFound) {
		return err
	}
	config := jetstream.StreamConfig{Name: name, Subjects: q.filters, Retention: retention, AllowDirect: true, Replicas: ns.options.Replicas}
	limitSize(&config, ns.options.MaxBytes)
	q.stream, ns.provided = name, append(ns.provided, name)
	_, err = api.CreateStream(ctx, config)
	return apiError(c, fmt.Sprintf("create stream %q", name), err)
}

func (q *queue) findStream(ctx context.Context, c *connection, api jetstream.JetStream, subject string) error {
	name, err := api.StreamNameBySubject(ctx, subject)
	if err == nil {
		q.stream = name
	}
	return apiError(c, fmt.Sprintf("find the stream of subject %q", subject), err)
}

// Discover implements admin.Hosting.
func (ns *namespace) Discover(ctx context.Context) error {
	l := ns.driver.scope.layout
	var err error
	if l.plan.Literal != nil {
		err = ns.discoverLiteral(ctx)
	}
	if depth, _ := ns.Depth(ctx, l.plan.Work); depth.Consumers == 0 {
		if refusal := ns.service.refused(); refusal != "" {
			return admin.MismatchError(refusal)
		}
	}
	return err
}

func (ns *namespace) discoverLiteral(ctx context.Context) error {
	c, api, err := ns.client.open(ctx)
	if err != nil {
		return err
	}
	l := ns.driver.scope.layout
	work, subject := l.queues[l.plan.Work], l.workSubjects()[0]
	if err = work.findStream(ctx, c, api, subject); err == nil {
		_, err = ns.workConsumers(ctx)
	}
	if !errors.Is(err, admin.ErrNotFound) {
		if err != nil {
			return err
		}
		return ns.provideParking(ctx)
	}
	missing := fmt.Sprintf("no consumer gets the subject %q of the run's messages", subject)
	if others := consumedSubjects(ctx, api); len(others) > 0 {
		return admin.MismatchError(fmt.Sprintf("%s, and the service consumes %s: set message.routing_key to such a subject", missing, topology.QuoteNames(others, maxNamed)))
	}
	return fmt.Errorf("%s; if the service expects its stream to exist, pass it {{stream}}", missing)
}

// maxNamed limits the names in an error.
const maxNamed = 5

// consumedSubjects returns the subjects that any client consumes, as far as they can be listed.
func consumedSubjects(ctx context.Context, api jetstream.JetStream) (subjects []string) {
	for info := range api.ListStreams(ctx).Info() {
		stream, err := api.Stream(ctx, info.Config.Name)
		if err != nil || strings.HasPrefix(info.Config.Name, "KV_") {
			continue
		}
		for consumer := range stream.ListConsumers(ctx).Info() {
			if attached(consumer) {
				subjects = append(subjects, filtersOf(consumer, info.Config.Subjects...)...)
			}
		}
	}
	return subjects
}

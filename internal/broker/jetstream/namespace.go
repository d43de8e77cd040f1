package jetstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

// namespace is the streams and consumers of one run. It implements admin.Namespace.
type namespace struct {
	admin.Defaults // connections cannot be closed (only the system account may), nor delays removed (each message carries its own)

	client  *adminClient
	driver  *Driver
	options Options

	service  *service // nil unless this process has provisioned a hosted plan
	provided []string // the streams that the run has created for a literal plan
	outputs  admin.Outputs
}

var _ admin.Namespace = (*namespace)(nil)

// Driver implements admin.Namespace.
func (ns *namespace) Driver(heartbeat time.Duration) broker.Driver {
	d := *ns.driver
	d.config.Heartbeat = cmp.Or(heartbeat, d.config.Heartbeat)
	return &d
}

// Scope implements admin.Namespace. It returns the prefix of the stream names and subjects.
func (ns *namespace) Scope() string { return ns.driver.scope.name }

// Location implements admin.Namespace.
func (ns *namespace) Location() string {
	return fmt.Sprintf("the streams with the prefix %q", ns.Scope())
}

// Depth implements admin.Namespace. The server's NumAckPending does not tell messages that a worker
// holds from NAKed ones. So every message that this process does not hold counts as ready,
// including those of a dead consumer and those waiting for redelivery.
func (ns *namespace) Depth(ctx context.Context, name string) (admin.Depth, error) {
	if ns.literal() != nil {
		return ns.literalDepth(ctx, name)
	}
	q, info, err := ns.consumerInfo(ctx, name)
	if err != nil {
		return admin.Depth{}, err
	}
	notHeld := max(0, info.NumAckPending-int(q.held.Load()))
	return admin.Depth{Ready: int(info.NumPending) + notHeld, Consumers: max(int(q.consumers.Load()), info.NumWaiting)}, nil
}

func (ns *namespace) consumerInfo(ctx context.Context, name string) (*queue, *jetstream.ConsumerInfo, error) {
	if l := ns.literal(); l != nil {
		consumers, err := ns.workConsumers(ctx)
		if err != nil {
			return nil, nil, err
		}
		return l.queues[l.plan.Work], consumers[0], nil
	}
	return ns.ownConsumerInfo(ctx, name)
}

// ownConsumerInfo returns the state of the consumer through which the driver reads a queue.
func (ns *namespace) ownConsumerInfo(ctx context.Context, name string) (*queue, *jetstream.ConsumerInfo, error) {
	c, api, err := ns.client.open(ctx)
	if err != nil {
		return nil, nil, err
	}
	_, q, err := ns.driver.scope.queue(ctx, c, name)
	if err != nil {
		return nil, nil, err
	}
	info, err := q.consumerInfo(ctx, c, api)
	return q, info, err
}

// Remove implements admin.Namespace. It deletes the run's streams.
func (ns *namespace) Remove(ctx context.Context) error {
	c, api, err := ns.client.open(ctx)
	if err != nil {
		return err
	}
	streams, err := streamNames(ctx, c, api, jetstream.WithStreamListSubject(ns.Scope()+".>"))
	return errors.Join(err, ns.delete(ctx, streams))
}

// delete deletes streams. It continues after an error and joins all errors.
func (ns *namespace) delete(ctx context.Context, streams []string) (problems error) {
	for _, name := range streams {
		c, api, err := ns.client.open(ctx)
		if err == nil {
			_, err = retryInCluster(ctx, c, func(ctx context.Context) (string, error) { return name, api.DeleteStream(ctx, name) })
			err = apiError(c, fmt.Sprintf("delete stream %q", name), err)
		}
		if !errors.Is(err, admin.ErrNotFound) {
			problems = errors.Join(problems, err)
		}
	}
	return problems
}

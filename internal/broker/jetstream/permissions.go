package jetstream

import (
	"context"
	"errors"
	"fmt"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"spillway/internal/broker"
)

// probePermissions publishes a harmless message to each subject that the run will use, and returns
// an error if one is denied. NATS has no request that lists a user's permissions, and reports a
// violation only when it happens.
func (l *layout) probePermissions(ctx context.Context, c *connection, o Options) error {
	if work := l.queues[l.plan.WorkQueues()[0]]; o.MaxDeliver {
		_ = c.Publish(jetstream.DefaultAPIPrefix+"STREAM.MSG.DELETE."+work.stream, nil)
		if sub, err := c.QueueSubscribeSync(work.advisorySubject(), workerGroup); err == nil {
			_ = sub.Unsubscribe()
		}
	}
	for _, q := range l.queues {
		for _, probe := range []*nats.Msg{
			{Subject: q.subject + ".probe", Header: nats.Header{jetstream.ExpectedStreamHeader: {"none"}}}, // the stream rejects it
			{Subject: "$JS.ACK." + q.stream + "." + q.consumer + ".1.0.0.0.0", Data: ackProgress},          // refers to no message
			{Subject: q.pullSubject()}, // requests without a reply subject are ignored
			{Subject: jetstream.DefaultAPIPrefix + "CONSUMER.INFO." + q.stream + "." + q.consumer},
			{Subject: jetstream.DefaultAPIPrefix + "DIRECT.GET." + q.stream},
		} {
			_ = c.PublishMsg(probe) // an error also fails the flush
		}
	}
	ctx, cancel := context.WithTimeout(ctx, c.closeTimeout)
	defer cancel()
	err := c.FlushWithContext(ctx)
	for _, cause := range []error{c.failure(), c.LastError()} { // the async error callback may not have set c.failure yet
		if errors.Is(cause, nats.ErrPermissionViolation) {
			return fmt.Errorf("%w: %w; allow that subject in the user's permissions", broker.ErrPermissionDenied, cause)
		}
	}
	return apiError(c, "check permissions", err)
}

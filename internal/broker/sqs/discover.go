package sqs

import (
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/aws/aws-sdk-go-v2/aws"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

// maxNamed limits the names in an error.
const maxNamed = 5

// Discover implements admin.Hosting. SQS does not report consumers, so it only waits for the work queue.
func (ns *namespace) Discover(ctx context.Context) error {
	l := ns.driver.scope.layout
	if l.plan.Literal == nil {
		return nil
	}
	names, err := ns.queueNames(ctx)
	if err != nil {
		return err
	}
	if work := l.queues[l.plan.Work]; !slices.Contains(names, work.sqsName) {
		missing := fmt.Sprintf("the service has not created the queue %q", work.sqsName)
		if len(names) > 0 {
			missing += ", but " + topology.QuoteNames(names, maxNamed)
		}
		return admin.MismatchError(missing)
	}
	return ns.Provide(ctx, topology.ProvideAll)
}

// queueNames returns the names of all queues but the one that stores the plan.
func (ns *namespace) queueNames(ctx context.Context) (names []string, err error) {
	urls, err := ns.client.list(ctx, "")
	if err != nil {
		return nil, fmt.Errorf("list queues: %w", err)
	}
	for _, url := range urls {
		if name := path.Base(url); name != ns.driver.scope.layout.planQueue.sqsName {
			names = append(names, name)
		}
	}
	return names, nil
}

// Provide implements admin.Hosting. It only adds queues, since a service that may create its own starts without them.
func (ns *namespace) Provide(ctx context.Context, _ topology.Provided) error {
	names, err := ns.queueNames(ctx)
	if err == nil {
		_, err = ns.createQueues(ctx, ns.driver.scope.layout, names)
	}
	return err
}

// readGroups reads a FIFO queue of a user's service, which may have any number of message groups. A
// group delivers nothing while one of its messages is held. So each is replaced with a copy at the
// tail of its group, and only the copies are held.
func (r *reader) readGroups(ctx context.Context) error {
	for more := true; more; {
		from := len(r.held)
		var err error
		if more, err = r.receive(ctx, pollWait); err != nil {
			return err
		}
		isCopy := func(m *message) bool { return r.copies[aws.ToString(m.MessageId)] }
		originals := slices.DeleteFunc(slices.Clone(r.held[from:]), isCopy)
		if err := r.moveToTail(ctx, originals, r.copies); err != nil {
			return fmt.Errorf("read FIFO queue %q: %w", r.queue.sqsName, err)
		}
		r.held = slices.DeleteFunc(r.held, func(m *message) bool { return !isCopy(m) })
	}
	return nil
}

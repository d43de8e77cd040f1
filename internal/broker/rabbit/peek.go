package rabbit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

var _ admin.Peeker = (*namespace)(nil)

const (
	peekPoll = 10 * time.Millisecond
	// peekTimeout limits the wait for the messages that were ready at the start, since another
	// consumer may have taken them.
	peekTimeout = 2 * time.Second
)

// errPeekUnsupported is returned by Peek on older brokers.
var errPeekUnsupported = fmt.Errorf("%w before RabbitMQ 4.3: older versions count a requeue as a failed delivery", errors.ErrUnsupported)

// Peek returns the ready messages of a queue, up to the maximum prefetch, and requeues them. It
// implements admin.Peeker.
func (ns *namespace) Peek(ctx context.Context, queue string) ([]admin.Stored, error) {
	found, err := ns.admin.peek(ctx, queue)
	if err != nil {
		return nil, fmt.Errorf("peek at queue %q: %w", queue, err)
	}
	return found, nil
}

// peek receives the ready messages, up to the maximum prefetch, and requeues them with basic.nack.
func (a *Admin) peek(ctx context.Context, queue string) ([]admin.Stored, error) {
	depth, err := a.Depth(ctx, queue)
	if err != nil || depth.Ready == 0 {
		return nil, err
	}
	conn, err := a.driver.dial(ctx, "spillway peek")
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, conn.abort)()
	version, _ := conn.Properties["version"].(string)
	if !nackIsUncounted(version) {
		return nil, errors.Join(errPeekUnsupported, conn.close(ctx))
	}
	q := &auditQueue{name: queue, hasReady: true}
	r := &audit{admin: a, conn: conn, queues: []*auditQueue{q}}
	err = r.readAtLeast(ctx, min(depth.Ready, broker.MaxPrefetch))
	if err == nil {
		err = r.stopReaders()
	}
	if err == nil {
		err = r.requeue()
	}
	err = errors.Join(err, conn.close(ctx))
	r.awaitReaders()
	if err == nil {
		requeueCtx, cancel := context.WithTimeout(ctx, peekTimeout)
		defer cancel()
		r.awaitRequeue(requeueCtx) // so that the next depth query counts them
	}
	return q.stored, err
}

// readAtLeast reads until want messages have arrived or peekTimeout expires.
func (a *audit) readAtLeast(ctx context.Context, want int) error {
	if err := a.addReaders(); err != nil {
		return err
	}
	if broker.Within(ctx, peekTimeout, peekPoll, func() bool { return a.readCount.Load() >= int64(want) }) {
		return nil
	}
	return context.Cause(ctx) // nil after the timeout
}

// nackIsUncounted reports whether a broker version requeues a nacked message without counting a failed
// delivery.
func nackIsUncounted(version string) bool {
	major, minor, known := MajorMinor(version)
	return known && slices.Compare([]int{major, minor}, []int{4, 3}) >= 0
}

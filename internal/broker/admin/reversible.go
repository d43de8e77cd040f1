package admin

import (
	"context"
	"errors"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
)

// Reversible builds a Disruption.Inject from a change and its inverse. If inject fails, restore is
// called immediately, because the broker may have applied a change that it did not acknowledge.
func Reversible(inject, restore func(context.Context) error) func(context.Context) (func(context.Context) error, error) {
	restore = retryUntilDone(restore)
	return func(ctx context.Context) (func(context.Context) error, error) {
		err := inject(ctx)
		if err == nil {
			return restore, nil
		}
		rollbackCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), rollbackTimeout)
		defer cancel()
		return nil, errors.Join(err, restore(rollbackCtx))
	}
}

// restoreRetryInterval is the delay between attempts to undo a disruption.
const restoreRetryInterval = 200 * time.Millisecond

// retryUntilDone retries restore until it succeeds or ctx is cancelled. The broker may be down
// because of another fault, and the disruption must be undone when it is back.
func retryUntilDone(restore func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error { return broker.Retry(ctx, restoreRetryInterval, restore) }
}

// rollbackTimeout limits the rollback of a partially injected disruption.
const rollbackTimeout = 30 * time.Second

// Blocker is a Namespace that can make any of its queues reject publishes, including those that the
// run did not declare.
type Blocker interface {
	// Block makes the queues reject new messages on every route. They keep their messages and their
	// other settings.
	Block(queues []string) Disruption
	// BindingsOf returns the bindings of a queue, including that of the default exchange.
	BindingsOf(ctx context.Context, queue string) ([]topology.Binding, error)
}

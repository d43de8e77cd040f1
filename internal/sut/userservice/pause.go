package userservice

import (
	"context"

	"spillway/internal/broker/admin"
	"spillway/internal/sut"
)

// This file stops the service while a backlog is published.

// pause stops the service, which has declared its queues and tables by this point.
func (u *System) pause(ctx context.Context) (func(context.Context) error, error) {
	u.Logf("backlog: stopping the service")
	resume := u.service.Pause(ctx)
	if _, err := u.Namespace.Depth(ctx, u.Plan.Work); err != nil && ctx.Err() == nil {
		return nil, sut.Errorf("load.backlog: queue %q disappeared when the service stopped: %w; declare it durable and without auto-delete", u.Plan.Work, err)
	}
	if err := u.removeMembers(ctx); err != nil && ctx.Err() == nil {
		return nil, sut.Errorf("load.backlog: the stopped service may still hold its partitions: %w; check that the broker's login may read its groups", err)
	}
	return func(ctx context.Context) error {
		resume()
		return u.service.AwaitResumed(ctx)
	}, nil
}

// removeMembers removes the stopped consumers from their Kafka groups. One that did not close, or is a static
// member, would pass the readiness check, and keep its successor waiting for session.timeout.ms, by default 45 s.
func (u *System) removeMembers(ctx context.Context) error {
	groups, ok := u.Namespace.(admin.Grouped)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sut.StepTimeout)
	defer cancel()
	return groups.RemoveMembers(ctx)
}

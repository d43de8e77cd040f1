package sqs

import (
	"context"
	"time"

	"spillway/internal/broker/admin"
)

// Idle is Leftovers with an explicit cutoff time.
func (b *Broker) Idle(ctx context.Context, isOld func(runID string) bool, since time.Time) ([]admin.Leftover, error) {
	return b.idleScopes(ctx, isOld, since)
}

// ProductOf exposes productOf.
func ProductOf(host, server string) string { return productOf(host, server) }

// WithSettle returns the options with a different settling time for counts.
func (o Options) WithSettle(d time.Duration) Options {
	o.countAge = d
	return o
}

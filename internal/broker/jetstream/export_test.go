package jetstream

import (
	"context"
	"time"

	"spillway/internal/broker/admin"
)

// Idle is Leftovers with an explicit cut-off time.
func (b *Broker) Idle(ctx context.Context, isOld func(runID string) bool, since time.Time) ([]admin.Leftover, error) {
	return b.idleScopes(ctx, isOld, since)
}

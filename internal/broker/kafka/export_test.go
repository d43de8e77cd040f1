package kafka

import (
	"context"
	"strings"
	"time"

	"spillway/internal/broker/admin"
)

// Idle is Leftovers with an explicit cut-off time.
func (b *Broker) Idle(ctx context.Context, isOld func(runID string) bool, since time.Time) ([]admin.Leftover, error) {
	return b.idleScopes(ctx, isOld, since)
}

// ShareGroups returns the share groups of a scope.
func (b *Broker) ShareGroups(ctx context.Context, scope string) (names []string, err error) {
	c, err := b.client.open(ctx)
	if err != nil {
		return nil, err
	}
	all, err := c.admin.ListGroupsByType(ctx, []string{"share"})
	for _, name := range all.Groups() {
		if strings.HasPrefix(name, scope) {
			names = append(names, name)
		}
	}
	return names, err
}

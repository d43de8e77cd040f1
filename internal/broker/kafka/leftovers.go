package kafka

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"spillway/internal/broker/admin"
)

// idleFor is how long nobody has published to the topics of a run that is gone.
const idleFor = time.Minute

// Leftovers implements admin.Broker. A group knows of everybody who consumes.
func (b *Broker) Leftovers(ctx context.Context, old func(runID string) bool, _ bool) ([]admin.Leftover, error) {
	return b.idle(ctx, old, time.Now().Add(-idleFor))
}

// idle returns the scopes of runs to which nobody has published since a time, and which nobody consumes.
func (b *Broker) idle(ctx context.Context, old func(runID string) bool, since time.Time) (gone []admin.Leftover, err error) {
	scopes, err := b.scopes(ctx)
	if err != nil {
		return nil, err
	}
	for _, scope := range slices.Sorted(maps.Keys(scopes)) {
		if !old(strings.TrimPrefix(scope, admin.ScopePrefix)) {
			continue
		}
		var newest kadm.ListedOffsets
		members := 0
		if err := b.client.ask(ctx, func(c *questions) (err error) {
			if newest, err = c.admin.ListMaxTimestampOffsets(ctx, scopes[scope]...); err != nil {
				return apiError("look at the topics of "+scope, err)
			}
			members, err = c.members(ctx, scopes[scope]...) // the groups are named as the topics
			return apiError("look at the groups of "+scope, err)
		}); err != nil {
			return nil, err
		}
		busy := members > 0
		for _, partitions := range newest {
			for _, p := range partitions {
				busy = busy || time.UnixMilli(p.Timestamp).After(since)
			}
		}
		if !busy {
			gone = append(gone, admin.Leftover{Resource: admin.Resource{Scope: scope}, Called: "scope"})
		}
	}
	return gone, nil
}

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

// minIdle is how long a run's topics must receive no records for it to count as abandoned.
const minIdle = time.Minute

// Leftovers returns the scopes of abandoned runs. It implements admin.Broker, and ignores the
// request to wait until all clients are known, because a Kafka group lists all its members at once.
func (b *Broker) Leftovers(ctx context.Context, isOld func(runID string) bool, _ bool) ([]admin.Leftover, error) {
	return b.idleScopes(ctx, isOld, time.Now().Add(-minIdle))
}

// idleScopes returns the scopes of old runs that have no consumers and no records newer than since.
func (b *Broker) idleScopes(ctx context.Context, isOld func(runID string) bool, since time.Time) (leftovers []admin.Leftover, err error) {
	scopes, err := b.scopes(ctx)
	if err != nil {
		return nil, err
	}
	for _, scope := range slices.Sorted(maps.Keys(scopes)) {
		if !isOld(strings.TrimPrefix(scope, admin.ScopePrefix)) {
			continue
		}
		var newest kadm.ListedOffsets
		members := 0
		if err := b.client.retry(ctx, func(c *adminConn) (err error) {
			if newest, err = c.admin.ListMaxTimestampOffsets(ctx, scopes[scope]...); err != nil {
				return apiError("list latest timestamps of "+scope, err)
			}
			members, err = c.countMembers(ctx, scopes[scope]...) // groups are named after their topics
			return apiError("describe groups of "+scope, err)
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
			leftovers = append(leftovers, admin.Leftover{Resource: admin.Resource{Scope: scope}, Label: "scope"})
		}
	}
	return leftovers, nil
}

package jetstream

import (
	"context"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"spillway/internal/broker/admin"
)

// minIdle is how long a run's streams must be unused for it to count as abandoned.
const minIdle = time.Minute

// Leftovers implements admin.Broker. The server reports pending pull requests immediately, so no
// waiting is needed to be certain.
func (b *Broker) Leftovers(ctx context.Context, isOld func(runID string) bool, _ bool) ([]admin.Leftover, error) {
	return b.idleScopes(ctx, isOld, time.Now().Add(-minIdle))
}

// idleScopes returns the scopes of old runs with no activity after since and no pending pull requests.
func (b *Broker) idleScopes(ctx context.Context, isOld func(runID string) bool, since time.Time) (leftovers []admin.Leftover, err error) {
	c, api, err := b.client.open(ctx)
	if err != nil {
		return nil, err
	}
	streams := api.ListStreams(ctx)
	for info := range streams.Info() {
		name := info.Config.Name
		id, hasPrefix := strings.CutPrefix(name, admin.ScopePrefix)
		isRecentlyUsed := info.State.LastTime.After(since) || info.Created.After(since)
		if !hasPrefix || !isOld(id) || isRecentlyUsed {
			continue
		}
		stream, err := openStream(ctx, c, api, name)
		if err != nil {
			return nil, apiError(c, "get info of stream "+name, err)
		}
		consumers, busy := stream.ListConsumers(ctx), false
		for state := range consumers.Info() {
			wasActive := activeAfter(state.Delivered, since) || activeAfter(state.AckFloor, since)
			busy = busy || state.NumWaiting > 0 || wasActive
		}
		if err := consumers.Err(); err != nil {
			return nil, apiError(c, "list consumers of "+name, err)
		}
		if !busy {
			leftovers = append(leftovers, admin.Leftover{Resource: admin.Resource{Scope: name}, Label: "scope"})
		}
	}
	return leftovers, apiError(c, "list streams", streams.Err())
}

func activeAfter(s jetstream.SequenceInfo, since time.Time) bool {
	return s.Last != nil && s.Last.After(since)
}

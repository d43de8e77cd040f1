package jetstream

import (
	"context"
	"fmt"
	"strconv"

	"github.com/nats-io/nats.go/jetstream"

	"spillway/internal/broker/admin"
)

// maxRequiredSize bounds the size that a stream gets by default where the account requires one. The server reserves all of it.
const maxRequiredSize = 1 << 30

// requiredSize returns a size for each of a run's streams, such that all of them take half of the account's free storage; 0 if none is required.
func requiredSize(account *jetstream.AccountInfo, streams, replicas int) int64 {
	tier, tiered := account.Tiers["R"+strconv.Itoa(replicas)]
	if tiered { // a tier's limit is for one replica
		replicas = 1
	} else {
		tier = account.Tier
	}
	if !tier.Limits.MaxBytesRequired {
		return 0
	}
	size := int64(maxRequiredSize)
	if limit := tier.Limits.StoreMaxStreamBytes; limit > 0 {
		size = min(size, limit)
	}
	if free := tier.Limits.MaxStore - int64(max(tier.ReservedStore, tier.Store)); tier.Limits.MaxStore > 0 && free > 0 { // else the server refuses, and says why
		size = min(size, free/int64(2*streams*replicas))
	}
	return size
}

// limitSize makes a full stream refuse publishes. The server does not allow that for a stream with scheduled messages, which drops its oldest.
func limitSize(c *jetstream.StreamConfig, size int64) {
	if size == 0 {
		return
	}
	c.MaxBytes = size
	if !c.AllowMsgSchedules {
		c.Discard = jetstream.DiscardNew
	}
}

// checkNoDiscard returns an error if the work queue's stream drops messages when it is full. Nothing records that, so a missing message proves no loss.
func checkNoDiscard(ctx context.Context, c *connection, api jetstream.JetStream, name string) error {
	stream, err := openStream(ctx, c, api, name)
	if err != nil {
		return apiError(c, fmt.Sprintf("look at stream %q", name), err)
	}
	if config := stream.CachedInfo().Config; config.MaxBytes > 0 && config.Discard == jetstream.DiscardOld {
		return fmt.Errorf("%w: stream %q drops its oldest beyond %d bytes; raise jetstream.max_bytes, "+
			"or set topology.strategy to delayed-retry, with which a full stream refuses publishes", admin.ErrIncomplete, name, config.MaxBytes)
	}
	return nil
}

package jetstream

import (
	"context"
	"fmt"
	"strconv"

	"github.com/nats-io/nats.go/jetstream"

	"spillway/internal/broker/admin"
)

// defaultMaxBytesCap caps the default MaxBytes of a stream in an account that requires one. The server
// reserves that much storage.
const defaultMaxBytesCap = 1 << 30

// defaultMaxBytes returns a MaxBytes with which a run's streams together take half of the account's
// free storage, or 0 if the account requires none.
func defaultMaxBytes(account *jetstream.AccountInfo, streams, replicas int) int64 {
	tier, tiered := account.Tiers["R"+strconv.Itoa(replicas)]
	if tiered { // an account may have limits by replica count (R1, R3), which count each byte only once
		replicas = 1
	} else {
		tier = account.Tier
	}
	if !tier.Limits.MaxBytesRequired {
		return 0
	}
	size := int64(defaultMaxBytesCap)
	if limit := tier.Limits.StoreMaxStreamBytes; limit > 0 {
		size = min(size, limit)
	}
	// A negative MaxStore is unlimited. If nothing is free, the server rejects the stream and says why.
	if free := tier.Limits.MaxStore - int64(max(tier.ReservedStore, tier.Store)); tier.Limits.MaxStore > 0 && free > 0 {
		size = min(size, free/int64(2*streams*replicas))
	}
	return size
}

// limitSize sets a stream's MaxBytes, unless size is 0, and makes the full stream reject publishes.
// The server does not allow rejecting on a stream with message schedules, so such a stream discards
// its oldest messages.
func limitSize(c *jetstream.StreamConfig, size int64) {
	if size == 0 {
		return
	}
	c.MaxBytes = size
	if !c.AllowMsgSchedules {
		c.Discard = jetstream.DiscardNew
	}
}

// checkNoDiscard returns an error if the work queue's stream discards messages when full. Discards
// leave no trace, so a missing message would not prove a loss.
func checkNoDiscard(ctx context.Context, c *connection, api jetstream.JetStream, name string) error {
	stream, err := openStream(ctx, c, api, name)
	if err != nil {
		return apiError(c, fmt.Sprintf("get info of stream %q", name), err)
	}
	if config := stream.CachedInfo().Config; config.MaxBytes > 0 && config.Discard == jetstream.DiscardOld {
		return fmt.Errorf("%w: stream %q discards its oldest messages above %d bytes; raise jetstream.max_bytes, "+
			"or set topology.strategy to delayed-retry, with which a full stream rejects publishes", admin.ErrIncomplete, name, config.MaxBytes)
	}
	return nil
}

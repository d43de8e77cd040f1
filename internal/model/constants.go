package model

import (
	"time"

	"spillway/internal/profile"
)

// MinMargin is the smallest safety margin, as a share of the speed. Identical runs on an idle machine differ that much.
const MinMargin = 0.1

// MaxUtilisation is the highest planned utilisation of handlers and servers in the pessimistic
// case. Above it, a few simulated minutes cannot predict waiting times.
const MaxUtilisation = 0.95

// Timing of the simulated load around the outage.
const (
	BeforeOutage    = 30 * time.Second // load before the outage; long enough to measure the normal age of messages
	LoadAfterFactor = 3                // load after the outage, as a multiple of it; long enough to reveal a retry storm that does not end
	ExtraLoadTime   = time.Minute      // load with a backlog, and further load after an outage, so that a short one also has time to recover
	DrainTimeout    = 12 * time.Hour
)

// DrainTimeoutFor returns for how long a simulation goes on after its load, so that even the longest retry delay
// passes a few times.
func DrainTimeoutFor(longestDelay time.Duration) time.Duration {
	return max(DrainTimeout, 3*longestDelay)
}

// MaxAttempts is the maximum of retry.attempts.
const MaxAttempts = 1000

// MessageOverheadBytes estimates the per-message overhead on disk: properties, headers and the
// fields of the queue's log entry.
const MessageOverheadBytes = 400

// BrokerLogBytes is the default maximum size of the write-ahead log that all quorum queues of a node
// share (raft.wal_max_size_bytes, 512 MiB). Entries stay in it until it reaches that size, even
// after they are written to segment files.
const BrokerLogBytes = 512 << 20

// MinCallTime is the minimum duration of a server call, so that simulated time always advances.
const MinCallTime = 10 * time.Microsecond

// SamplingInterval is the interval at which a real run samples message ages. Sampling more often would
// report higher maxima.
const SamplingInterval = 100 * time.Millisecond

// MaxSteps limits the number of samples of a load without faults. A longer load is sampled less
// often.
const MaxSteps = 20_000

// EventsPerMessage is the number of simulation events for a message without retries: its arrival,
// its handler, and a share of an ack batch.
const EventsPerMessage = 2.2

// Maximum numbers of events in one simulation; a larger system is scaled down (see sim.RunSlice).
// SearchEvents, for the search for settings, takes a fraction of a second. FinalEvents, for the
// reported predictions, takes at most a few seconds.
// FluidEvents is enough to compare settings by the backlog of an outage or a peak.
const (
	FluidEvents  = 250e3
	SearchEvents = 2e6
	FinalEvents  = 12e6
)

// LongOutage is the length from which an outage is simulated with fewer events. Its backlog is so large that a coarser
// simulation is enough.
const LongOutage = time.Hour

// InboxBatch is the inbox.strategy that commits messages in batches.
const InboxBatch = "batch"

// SizeTolerance is the factor by which the noise of the simulations may move a number of handlers. Numbers within it count
// as equal, so easier objectives may get up to 5 % more handlers.
const SizeTolerance = 1.05

// The keys that a search changes.
const (
	CountKey         = "workers.count"
	ConcurrencyKey   = "workers.concurrency"
	PrefetchKey      = "workers.prefetch"
	ConnectionsKey   = profile.ConnectionsKey
	PoolKey          = profile.PoolSizeKey
	LingerKey        = "workers.batch.linger"
	RateLimitKey     = "workers.rate_limit"
	BreakerKey       = "workers.breaker.enabled"
	MinSamplesKey    = "workers.breaker.min_samples"
	WindowKey        = "workers.breaker.window"
	OpenForKey       = "workers.breaker.open_for"
	AttemptsKey      = "retry.attempts"
	TiersKey         = "topology.tiers"
	PartitionsKey    = "kafka.partitions"
	MaxAckPendingKey = "jetstream.max_ack_pending"
	InstancesKey     = "service.count"
)

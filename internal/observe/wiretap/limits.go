package wiretap

import "fmt"

// Limits of what the proxy parses. A connection that exceeds one gets a Blind event, and is not
// observed any further. In addition to maxMemory, each connection has two read buffers.
const (
	// maxFrame is the maximum size of a frame, in bytes: eight times RabbitMQ's default frame_max.
	maxFrame = 1 << 20
	// maxBody is the maximum size of a body that is searched for the id, in bytes. No body is kept
	// unless Config.ID points into it, or Config.Identify or Config.Trace reads it.
	maxBody = 4 << 20
	// maxMemory bounds the state of all connections together, in bytes as estimated from the costs
	// below: about a million unacked deliveries.
	maxMemory = 128 << 20
	// maxEarlyEvents is the number of events that may wait for Attach. Beyond it, connections go Blind.
	maxEarlyEvents = 1 << 16
	// maxNames is the size of the cache of queue names, exchange names and routing keys. It is
	// cleared when full.
	maxNames = 4096
	// maxCancelled is the number of cancelled consumers that a channel remembers, for deliveries
	// that were in flight.
	maxCancelled = 256
	// readBufferSize is the maximum size of a read, in bytes. Nothing more is read until those bytes
	// are forwarded.
	readBufferSize = 64 << 10
)

// Estimated memory of the state, in bytes.
const (
	channelCost = 1024
	entryCost   = 80  // a slot for a delivery or publish, used or not
	heldCost    = 40  // an entry in tracker.held
	namedCost   = 640 // a publish, consumer or request, with two names of 255 bytes
)

var (
	errFrameSize   = fmt.Errorf("a frame is larger than %d MiB", maxFrame>>20)
	errBodySize    = fmt.Errorf("a body is larger than %d MiB, too large to search for the message id", maxBody>>20)
	errMemory      = fmt.Errorf("unacked deliveries, unconfirmed publishes and channels need more than %d MiB to track", maxMemory>>20)
	errEarlyEvents = fmt.Errorf("more than %d events occurred before the run started", maxEarlyEvents)
)

// reuse empties a slice, and frees it if it has grown beyond limit elements.
func reuse[T any](s []T, limit int) []T {
	if cap(s) > limit {
		return nil
	}
	return s[:0]
}

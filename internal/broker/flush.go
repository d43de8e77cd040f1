package broker

import "context"

// AckFlusher is a Consumer that sends its acks periodically, as Kafka commits offsets.
type AckFlusher interface {
	// FlushAcks sends all earlier acks and waits for the broker's response.
	FlushAcks(ctx context.Context) error
}

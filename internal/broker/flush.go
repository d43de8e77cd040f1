package broker

// AckFlusher is a Consumer that sends its acks in the background: Kafka commits offsets
// periodically, and SQS deletes messages in batches.
type AckFlusher interface {
	// FlushAcks sends all earlier acks and waits for the broker's response, or for the driver's
	// timeout. It is safe for concurrent use.
	FlushAcks() error
}

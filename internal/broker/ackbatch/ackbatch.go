// Package ackbatch decides when a worker sends its acks, for the workers and for their simulation.
package ackbatch

// IsDue reports whether a worker acks its finished deliveries now, instead of at its next ack interval. It does when
// they fill an ack batch of the given size, and when a handler has finished a batch of messages.
func IsDue(finished, size int, hasFinishedBatch bool) bool {
	return finished >= size || (hasFinishedBatch && finished > 0)
}

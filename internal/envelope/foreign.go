package envelope

// HeaderRedrivenAt is the one header that a redrive (moving parked messages back to the work queue)
// adds to a foreign message; see Headers.Foreign.
const HeaderRedrivenAt = headerRedrivenAt

// minMicros is September 2001 in microseconds since the Unix epoch. A current time in seconds or
// milliseconds is below it, and one in nanoseconds is above maxMicros.
const minMicros, maxMicros = 1e15, 1e16

// IsMicros reports whether n is a plausible current time in microseconds. Other producers use the
// same header names with other units.
func IsMicros(n int64) bool { return n >= minMicros && n < maxMicros }

// Foreign reports whether the headers come from neither spillway's load generator nor its workers.
// Header names alone do not show that, since many are common.
func (h *Headers) Foreign() bool {
	generated := h.Run != "" && h.Seq != NoSeq && IsMicros(h.ScheduledAt)
	return !generated && !h.Republished()
}

// Republished reports whether one of spillway's workers published this copy, to retry or park it.
func (h *Headers) Republished() bool {
	return h.Failure.Class != "" && IsMicros(h.Failure.FirstFailedAt) && IsMicros(h.RetriedAt)
}

// IsDeliveryCount reports whether a header counts the deliveries from one queue. The broker adds it
// to a delivery; it is not part of the message.
func IsDeliveryCount(key string) bool {
	return key == headerDeliveryCount || key == headerAcquiredCount
}

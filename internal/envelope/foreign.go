package envelope

// HeaderRedrivenAt is the one header that a redrive adds to a foreign message.
const HeaderRedrivenAt = headerRedrivenAt

// minMicros is September 2001 in microseconds since the Unix epoch. A present time in seconds or milliseconds is below it, and one in nanoseconds
// is above maxMicros.
const minMicros, maxMicros = 1e15, 1e16

// IsMicros reports whether a number can be a present time in the unit of Headers. Other producers use the same header names with other units.
func IsMicros(n int64) bool { return n >= minMicros && n < maxMicros }

// Foreign reports whether neither spillway's load generator nor its workers wrote the headers. Names alone do not show that, since many are common.
func (h *Headers) Foreign() bool {
	generated := h.Run != "" && h.Seq != NoSeq && IsMicros(h.ScheduledAt)
	return !generated && !h.Republished()
}

// Republished reports whether one of spillway's workers published this copy, to retry or park it.
func (h *Headers) Republished() bool {
	return h.Failure.Class != "" && IsMicros(h.Failure.FirstFailedAt) && IsMicros(h.RetriedAt)
}

// IsDeliveryCount reports whether a header counts the deliveries from one queue. The broker adds it to a delivery; it is no part of the message.
func IsDeliveryCount(key string) bool {
	return key == headerDeliveryCount || key == headerAcquiredCount
}

package ledger

// Gaps is the set of measurements that are unavailable in a run. Output shows them as null or omits
// them. The zero value is the empty set.
type Gaps uint8

// The groups of measurements. Each comment lists what is unavailable.
const (
	// NoDeliveries: deliveries, retries and deliveries of retries, and so amplification and storm
	// size.
	NoDeliveries Gaps = 1 << iota
	// NoAcks: the number of deliveries that the consumer settled with the broker.
	NoAcks
	// NoEffects: applied messages.
	NoEffects
	// NoHandlers: service times, and all handler results except applied.
	NoHandlers
	// NoInternals: the consumer's circuit breaker, connection pool, reconnects, cancellations and
	// database statistics.
	NoInternals
	// NoMessages: ages, latencies, parked messages, and the number of messages in each place.
	NoMessages
)

// Has reports whether any of the groups is missing.
func (g Gaps) Has(groups Gaps) bool { return g&groups != 0 }

package ledger

// Gaps is the set of measures that a run cannot take. They are null or absent wherever they would be shown. The zero value has none.
type Gaps uint8

// The groups of measures.
const (
	// NoDeliveries: deliveries, retries and returns, and so amplification and storm size.
	NoDeliveries Gaps = 1 << iota
	// NoAcks: settled deliveries.
	NoAcks
	// NoEffects: applied messages.
	NoEffects
	// NoHandlers: handler times, and all results of handlers but applied.
	NoHandlers
	// NoInternals: circuit breaker, connection pool, reconnects and cancels of the consumer, and its database's statistics.
	NoInternals
	// NoMessages: ages, latencies, parkings, and how many messages are where.
	NoMessages
)

// Has reports whether any of the groups is missing.
func (g Gaps) Has(groups Gaps) bool { return g&groups != 0 }

package breaker

// Generation returns 1 plus the number of state changes, as of the last call that was given a time.
//
// Deprecated: Use State. Tickets carry their generation themselves.
func (b *Breaker) Generation() uint64 { return b.generation }

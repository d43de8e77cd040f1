package breaker

// TicketGeneration exposes a ticket's generation to the test model.
func TicketGeneration(t Ticket) uint64 { return t.generation }

// Generation exposes the breaker's generation to the test model.
func (b *Breaker) Generation() uint64 { return b.generation }

package load

// Bad reports whether load.bad makes a message invalid.
func (ld *Load) Bad(seq int64) bool {
	return len(ld.cfg.Profile.Load.Bad) > 0 && ld.orders.BadKind(seq) != ""
}

// Event returns the number of the order that a message is about, and the version of that order.
func (ld *Load) Event(seq int64) (order, version int64) { return ld.orders.Event(seq) }

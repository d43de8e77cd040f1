package load

// Bad reports whether load.bad breaks a message on purpose.
func (r *Load) Bad(seq int64) bool {
	return len(r.cfg.Profile.Load.Bad) > 0 && r.orders.BadKind(seq) != ""
}

// Event returns the number of the order that a message is about, and its version.
func (r *Load) Event(seq int64) (order, version int64) { return r.orders.Event(seq) }

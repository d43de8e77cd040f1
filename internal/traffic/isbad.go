package traffic

// IsBad reports whether load.bad makes a message invalid.
func (ld *Load) IsBad(seq int64) bool {
	return len(ld.cfg.Profile.Load.Bad) > 0 && ld.orderFactory.BadKind(seq) != ""
}

// OrderVersion returns the number of the order that a message is about, and the version of that order.
func (ld *Load) OrderVersion(seq int64) (order, version int64) { return ld.orderFactory.Event(seq) }

package load

// Bad reports whether load.bad breaks a message on purpose.
func (r *Load) Bad(seq int64) bool {
	return len(r.cfg.Profile.Load.Bad) > 0 && r.orders.BadKind(seq) != ""
}

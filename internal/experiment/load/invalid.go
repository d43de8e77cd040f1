package load

// InvalidParked returns how many of the offered messages were invalid on purpose, and are parked or may be. It is known after the audit.
func (r *Load) InvalidParked(offered int64) (n int64) {
	if len(r.cfg.Profile.Load.Bad) == 0 {
		return 0
	}
	for seq := range offered {
		if r.orders.BadKind(seq) != "" && (r.truth.Parked(seq) || !r.truth.Found(seq)) { // a queue that is in use is counted, not read
			n++
		}
	}
	return n
}

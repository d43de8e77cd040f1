package traffic

// InvalidParked returns how many of the offered messages were deliberately invalid and are, or may
// be, parked. Call it after the audit.
func (ld *Load) InvalidParked(offered int64) (n int64) {
	if len(ld.cfg.Profile.Load.Bad) == 0 {
		return 0
	}
	for seq := range offered {
		if ld.orderFactory.BadKind(seq) != "" && (ld.truth.Parked(seq) || !ld.truth.Found(seq)) { // the audit does not read a queue that is in use, so a message that it did not find may be parked
			n++
		}
	}
	return n
}

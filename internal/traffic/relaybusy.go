package traffic

// RelayBusy returns a function that reports the share of the outbox relays' lanes (their concurrent
// batches) that are busy, or nil if this process has no relays.
func (ld *Load) RelayBusy() func() float64 {
	if ld.outbox == nil {
		return nil
	}
	o := &ld.cfg.Profile.Publish.Outbox
	return func() float64 { return float64(ld.outbox.BusyLanes()) / float64(o.Relays*o.Lanes) }
}

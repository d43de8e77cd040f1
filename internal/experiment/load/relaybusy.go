package load

// RelayBusy returns the function that reports the share of the outbox relays' lanes that are at work; nil if this process has no relays.
func (r *Load) RelayBusy() func() float64 {
	if r.outbox == nil {
		return nil
	}
	o := &r.cfg.Profile.Publish.Outbox
	return func() float64 { return float64(r.outbox.BusyLanes()) / float64(o.Relays*o.Lanes) }
}

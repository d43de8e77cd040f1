package queues

// This file is about a work queue that dies with the service's connection (see topology.Plan.Transient).
// What the broker deletes with it during the run is lost. What it still holds when the run stops the
// service cannot be read, and is unknown.

// Stopping records that the run is about to stop the service. Poll just before.
func (v *Vhost) Stopping() {
	v.wireMu.Lock()
	defer v.wireMu.Unlock()
	v.stopping = true
}

// deletionLoses reports whether the messages of a queue that is deleted now count as lost.
func (v *Vhost) deletionLoses() bool {
	v.wireMu.Lock()
	defer v.wireMu.Unlock()
	return v.cfg.Transient && !v.stopping
}

func (v *Vhost) noteDropped() {
	v.wireMu.Lock()
	defer v.wireMu.Unlock()
	v.dropped = v.dropped || v.cfg.Transient && !v.stopping
}

// DroppedWorkQueue reports whether the work queue was seen to go before the run stopped the service.
func (v *Vhost) DroppedWorkQueue() bool {
	v.wireMu.Lock()
	defer v.wireMu.Unlock()
	return v.dropped
}

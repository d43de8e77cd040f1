package profile

// checkObserveWire rejects service.observe wire for an already running service. Observing the wire
// needs a proxy, and the run cannot give such a service the proxy's address.
func checkObserveWire(v *validator) {
	if v.Service.Observe == ObserveWire && v.ServiceAlreadyRunning() {
		v.report("service.observe", "%s needs a service that the run starts, to give it the proxy's address; set service.command, or set this to %s",
			ObserveWire, ObserveOutside)
	}
}

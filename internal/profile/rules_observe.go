package profile

// checkObserveWire rejects the proxy for a service whose broker address the run does not set.
func checkObserveWire(v *validator) {
	if v.Service.Observe == ObserveWire && v.ServiceAlreadyRunning() {
		v.report("service.observe", "%s needs a service that the run starts, to give it the proxy's address; set service.command, or set this to %s",
			ObserveWire, ObserveOutside)
	}
}

package profile

// wireNeedsStartedService rejects the proxy for a service whose broker address the run does not set.
func wireNeedsStartedService(j *ruleContext) {
	if j.Service.Observe == ObserveWire && j.InUse() {
		j.report("service.observe", "%s needs a service that the run starts, to give it the proxy's address; set service.command, or set this to %s",
			ObserveWire, ObserveOutside)
	}
}

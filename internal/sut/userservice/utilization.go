package userservice

import (
	"context"

	"spillway/internal/observe/utilization"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/sut"
	"spillway/internal/sut/process"
)

// This file samples what a service uses: its processes, its database and its prefetch.

// addResources adds the part that samples the processes of a service that the run started.
func (ev *evidence) addResources() {
	if ev.Plan.InUse || ev.Unobserved {
		return
	}
	c := process.ResourcesConfig{Service: ev.service.processes, Base: ev.wiring.Clock, Ports: ev.service.proxies.ports}
	if ev.Profile.Service.Count > 1 && ev.service.producer == nil && ev.Profile.Broker != profile.BrokerSQS { // SQS does not report consumers
		c.Consumers = func(ctx context.Context) (int, error) {
			depth, err := ev.Namespace.Depth(ctx, ev.Plan.Work)
			return depth.Consumers, err
		}
	}
	ev.resources = process.NewResources(c)
	ev.wiring.Add(ev.resources)
}

// configureMeter samples the database of a service that the run started, and its prefetch on the
// wire. The sessions of a running service cannot be distinguished from those of other clients.
func (ev *evidence) configureMeter(c *utilization.Config) {
	if ev.service.db != nil && !ev.Plan.InUse && sut.UsesDatabase(ev.Profile) {
		sampled := ev.DatabaseConfig("", 1, "spillway-sampler")
		sampled.URI, _ = postgres.InDatabase(sampled.URI, ev.service.db.name) // already succeeded in Provision
		sampled.Untracked = true
		c.Database = postgres.NewServiceSampler(sampled)
	}
	c.MainThreads = ev.service.processes.MainThreads
	if d := &ev.Profile.Service.Dependency; ev.service.sources.dependency != nil && d.Slots > 0 && d.Time > 0 {
		c.SlotTime = ev.service.sources.dependency.SlotTime
	}
	if !ev.service.proxies.tapNamesDeliveries() {
		return
	}
	limits := utilization.NewWirePrefetch(ev.Plan.Work, ev.service.proxies.tap.Unacked)
	c.Prefetch = func(workers int) (float64, bool) {
		share, ok := limits.Share(workers)
		return share, ok && ev.seesWire()
	}
	deliveries := utilization.NewWireHeld(ev.Plan.Work)
	c.Held = func() (utilization.Held, bool) {
		held, ok := deliveries.Held()
		return held, ok && ev.seesWire()
	}
	ev.wiring.Add(wirePart{Observer: limits}, wirePart{Observer: deliveries})
}

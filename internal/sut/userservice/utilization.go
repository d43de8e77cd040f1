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
func (u *System) addResources() {
	if u.Plan.InUse || u.Unobserved {
		return
	}
	c := process.ResourcesConfig{Service: u.service, Base: u.wiring.Clock, Ports: u.ports}
	if u.Profile.Service.Count > 1 && u.producer == nil && u.Profile.Broker != profile.BrokerSQS { // SQS does not report consumers
		c.Consumers = func(ctx context.Context) (int, error) {
			depth, err := u.Namespace.Depth(ctx, u.Plan.Work)
			return depth.Consumers, err
		}
	}
	u.resources = process.NewResources(c)
	u.wiring.Add(u.resources)
}

// configureMeter samples the database of a service that the run started, and its prefetch on the
// wire. The sessions of a running service cannot be distinguished from those of other clients.
func (u *System) configureMeter(c *utilization.Config) {
	if u.db != nil && !u.Plan.InUse && sut.UsesDatabase(u.Profile) {
		sampled := u.DatabaseConfig("", 1, "spillway-sampler")
		sampled.URI, _ = postgres.InDatabase(sampled.URI, u.db.name) // already succeeded in Provision
		sampled.Untracked = true
		c.Database = postgres.NewServiceSampler(sampled)
	}
	if u.service != nil {
		c.MainThreads = u.service.MainThreads
	}
	if d := &u.Profile.Service.Dependency; u.dependency != nil && d.Slots > 0 && d.Time > 0 {
		c.SlotTime = u.dependency.SlotTime
	}
	if u.tap == nil || !u.tapNamesDeliveries() {
		return
	}
	limits := utilization.NewWirePrefetch(u.Plan.Work, u.tap.Unacked)
	c.Prefetch = func(workers int) (float64, bool) {
		share, ok := limits.Share(workers)
		return share, ok && u.seesWire()
	}
	deliveries := utilization.NewWireHeld(u.Plan.Work)
	c.Held = func() (utilization.Held, bool) {
		held, ok := deliveries.Held()
		return held, ok && u.seesWire()
	}
	u.wiring.Add(wirePart{Observer: limits}, wirePart{Observer: deliveries})
}

package run

import (
	"context"
	"time"

	"spillway/internal/postgres"
	"spillway/internal/run/instances"
	"spillway/internal/sut"
	"spillway/internal/sut/workergroup"
)

// awaitInstances waits for the other instances of a distributed run to join.
func (r *run) awaitInstances(ctx context.Context) error {
	c := r.opts.Instances
	if c.Load+c.Work == 0 {
		return nil
	}

	c.Clock = r.clock
	c.Logf = r.Logf
	profile, files, err := instances.Pack(r.Profile, r.Files)
	if err != nil {
		return sut.Errorf("pack the profile for other instances: %w", err)
	}
	if r.leader, err = instances.Listen(ctx, c); err != nil {
		return sut.Errorf("%w", err)
	}

	r.parts = append(r.parts, r.leader)
	err = r.leader.AwaitMembers(ctx, instances.Task{
		Run: r.RunID, Profile: profile, Files: files, Seed: r.id.Seed, Prefix: r.Prefix(), TraceEvery: r.opts.Traces.sampleInterval(),
	})
	if err != nil {
		return sut.Errorf("%w", err)
	}
	return nil
}

// verifyInstances waits until the other instances have found the run's queues and tables at their
// own server addresses.
func (r *run) verifyInstances(ctx context.Context) error {
	if r.leader == nil {
		return nil
	}
	if err := r.leader.Verify(ctx, instances.Resources{Scope: r.Namespace.Scope(), Queue: r.Plan.WorkQueues()[0], Schema: r.databaseResource.Schema}); err != nil {
		return sut.Errorf("%w", err)
	}
	return nil
}

// watchInstances calls died when an instance is lost, because its share of the load or the work
// would be missing.
func (r *run) watchInstances(ctx context.Context, onLost func()) {
	if r.leader == nil {
		return
	}
	select {
	case <-r.leader.Lost():
		onLost()
	case <-ctx.Done():
	}
}

// remotePublishers returns the publishers that run in other instances, and adds their CPU time to
// the run's.
func (r *run) remotePublishers() *instances.Publishers {
	publishers := r.leader.Publishers(r.Plan, r.Namespace.Scope(), r.monitor.Links())
	localCPU := r.usage.ChildrenCPU
	r.usage.ChildrenCPU = publishers.CPU
	if localCPU != nil {
		r.usage.ChildrenCPU = func() time.Duration { return publishers.CPU() + localCPU() }
	}
	return publishers
}

// remoteWorkers returns a constructor for workers that run in other instances. Each instance uses
// its own database address.
func (r *run) remoteWorkers(c *workergroup.GroupConfig) func([]workergroup.WorkerConfig) workergroup.Remote {
	return func(shares []workergroup.WorkerConfig) workergroup.Remote {
		return r.leader.Workers(instances.WorkersConfig{
			Shares: shares, Scope: c.Scope, Observer: c.Deps.Observer, Links: c.Deps.Links, Breakers: c.Deps.Breakers,
			Database: postgres.Config{Schema: c.Postgres.Schema, MaxConns: c.Postgres.MaxConns, ApplicationName: c.Postgres.ApplicationName},
		})
	}
}

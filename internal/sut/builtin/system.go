// Package builtin is the system under test of a profile without a service: spillway's own workers, on
// queues and a schema that the run creates. They emit an event for every step.
package builtin

import (
	"context"
	"errors"
	"fmt"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/monitor"
	"spillway/internal/observe/stages"
	"spillway/internal/observe/utilization"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/settings"
	"spillway/internal/sut"
	"spillway/internal/sut/builtin/workload"
	"spillway/internal/sut/cleanup"
	"spillway/internal/sut/workergroup"
	"spillway/workers/inbox"
)

// System implements sut.System.
type System struct {
	*sut.Env

	wiring  sut.Wiring
	parts   []lifecycle.Part // the parts of the inventory service
	workers *workergroup.Group
	events  *workload.EventRelay // nil unless the profile relays events

	// These are zero unless handlers or the relay call the simulated service.
	simulatedURL     string
	performedEffects func(each func(messageID string, effects int64))
}

// New checks the profile's effect, and returns the system.
func New(env *sut.Env) (*System, error) {
	s := &System{Env: env}
	err := s.checkEffect()
	return s, err
}

// OpenDatabase implements sut.System.
func (s *System) OpenDatabase(ctx context.Context) (sut.Database, cleanup.Resource, error) {
	created := cleanup.Resource{Schema: sut.SchemaPrefix + s.RunID}
	if err := s.capPool(ctx); err != nil {
		return nil, created, err
	}
	if w := &s.Profile.Workers; w.PoolSize > 0 && w.Processes == 0 {
		db, err := s.openTwoPools(ctx, created.Schema)
		return db, created, err
	}
	db, err := postgres.Open(ctx, s.DatabaseConfig(created.Schema, pooledConnections(s.Profile), "spillway"))
	if err != nil {
		return nil, created, sut.Errorf("database: %w", err)
	}
	return db, created, nil
}

// MakePlan implements sut.System.
func (s *System) MakePlan(context.Context) (err error) {
	s.Plan, err = s.Broker.Plan(s.BrokerVersion, s.TopologySettings())
	switch {
	case errors.Is(err, broker.ErrUnavailable), errors.Is(err, errors.ErrUnsupported):
		return sut.Errorf("%w", err)
	case err != nil:
		return fmt.Errorf("topology: %w", err)
	default:
		return nil
	}
}

// Start implements sut.System. It starts nothing, because the workers are one of the run's
// parts, and connect when the publishers do.
func (s *System) Start(context.Context, string) (sut.Started, error) {
	t := sut.Started{UnseenFor: s.Plan.MaxRedeliveryDelay(), Stages: stages.Config{RetriesSleep: s.Profile.Topology.Strategy == profile.StrategySleep}}
	if namespace, ok := s.Namespace.(admin.Approximate); ok {
		t.UnseenFor += namespace.HiddenFor()
	}
	return t, nil
}

// Assemble implements sut.System.
func (s *System) Assemble(w sut.Wiring) (sut.Consumers, error) {
	s.wiring = w
	if err := s.addInventory(); err != nil { // first, because some of its parts observe the workers
		return sut.Consumers{}, err
	}
	if !s.Unobserved {
		w.Add(monitor.NewErrors(s.Redact, s.Profile.Workers.HandlerTimeout))
	}
	if p := s.Profile; !s.Unobserved && (p.Workers.Batch.Size > 0 || p.Workers.Service.Quota > 0) {
		w.Add(monitor.NewCalls(p, settings.ClassOf(&p.Load, w.Seed)))
	}
	if !s.Unobserved && s.Profile.HasSeveralWorkers() {
		w.Add(monitor.NewPerWorker(s.Profile))
	}
	if err := s.addWorkers(); err != nil {
		return sut.Consumers{}, err
	}
	w.Add(&conflicts{system: s})
	c := sut.Consumers{Workers: s.workers, Connections: s.workers.Connections() + len(s.Plan.Subscribers), Meter: s.configureMeter}
	if s.Profile.RelaysEvents() {
		c.Connections += s.Profile.Inbox.Events.Relays
	}
	if s.Plan.Subscriber != "" {
		c.Connections++
	}
	return c, nil
}

// add adds a part of the inventory service to the run.
func (s *System) add(p lifecycle.Part) {
	s.parts = append(s.parts, p)
	s.wiring.Add(p)
}

// noWorkers takes the place of the workers in a run that only publishes.
type noWorkers struct{}

func (noWorkers) Run(context.Context) error { return nil }
func (noWorkers) Stop()                     {}

func (s *System) addWorkers() (err error) {
	if s.Profile.PublishesOnly() {
		s.workers = workergroup.GroupOf(noWorkers{})
		return nil
	}

	w := &s.wiring
	config := WorkerConfig(s.Env, s.wiring.Seed, s.simulatedURL)
	config.Traced = w.Traced
	c := workergroup.GroupConfig{
		WorkerConfig: config, Broker: s.RunAddress(), Scope: s.Namespace.Scope(),
		Deps: workergroup.Deps{
			Base: w.Clock, Driver: s.Namespace.Driver(config.Workers.Heartbeat), Pool: s.DB.Pool(), Observer: w.Observer(),
			Links: w.Monitor.Links(), Breakers: w.Monitor.Breakers(),
		},
	}
	if s.DB.Schema() != "" {
		c.Postgres = s.DatabaseConfig(s.DB.Schema(), s.Profile.HandlerConnections(), "spillway-worker")
		c.PoolStats = s.DB.PoolStats
	}
	if w.Remote != nil {
		c.NewRemote = w.Remote(&c)
	}
	if s.workers, err = workergroup.NewGroup(c); err != nil {
		return err
	}
	w.Usage.ChildrenCPU = s.workers.ChildrenCPU()
	w.Add(s.workers)
	return nil
}

// WorkerConfig returns the settings of the workers of a run. For simulatedURL, see workload.HandlerEffect.
func WorkerConfig(e *sut.Env, seed uint64, simulatedURL string) workergroup.WorkerConfig {
	c := workergroup.ConfigOf(e.Profile, e.Plan)
	c.RunID, c.Version, c.Seed, c.Effect = e.RunID, e.Version, seed, workload.HandlerEffect(e.Profile.Effect, simulatedURL)
	return c
}

// configureMeter fills in c with the capacities of the built-in workers, and the functions that
// sample their use.
func (s *System) configureMeter(c *utilization.Config) {
	p := s.Profile
	if p.PublishesOnly() {
		return
	}

	c.Workers = p.TotalWorkers()
	c.Queues = utilization.QueuesOf(p)
	c.Concurrency = float64(p.TotalHandlers()) / float64(c.Workers)
	c.Prefetch = utilization.WorkerPrefetch(p, s.wiring.Messages.Counts, func() int { return s.wiring.Messages.View(s.wiring.Clock.Now()).Held }, s.wiring.Monitor.Reconnects)
	if s.DB.Schema() == "" {
		return
	}
	c.Database = postgres.NewHandlerSampler(s.DatabaseConfig(s.DB.Schema(), 1, "spillway-sampler"))
	perProcess := p.HandlerConnections()
	switch p.Inbox.Strategy {
	case inbox.StrategyNone:
		perProcess = 0
	case inbox.StrategyBatch:
		perProcess = min(perProcess, p.Inbox.Batch.Lanes)
		c.Acquired = func() int { return s.workers.Pool().Acquired }
	}
	c.PoolSize = perProcess * max(1, p.Workers.Processes)
}

// Observes implements sut.System.
func (*System) Observes() result.Observed { return result.SeeAll }

// Pending implements sut.System.
func (s *System) Pending(ctx context.Context) (int, error) { return s.ReadyInPlan(ctx) }

// Stopping implements sut.System.
func (*System) Stopping(context.Context, *lifecycle.Facts) {}

// History implements sut.System.
func (*System) History(*lifecycle.Facts) *lifecycle.History { return nil }

// Close implements sut.System. The run closes the workers with its other parts.
func (*System) Close() {}

// PerformedEffects returns the effects at the built-in HTTP service, or nil if that is not used.
func (s *System) PerformedEffects() func(each func(messageID string, effects int64)) {
	return s.performedEffects
}

package instances

import (
	"context"
	"fmt"

	"spillway/internal/broker/drivers"
	"spillway/internal/event"
	"spillway/internal/sut/workergroup"
	"spillway/internal/traffic"
	"spillway/workers"
)

// loadShare is a load instance's share of the run: its publishers.
type loadShare struct{ *traffic.Load }

func newLoadShare(_ context.Context, i *instance, s *start) (share, error) {
	driver, err := drivers.Driver(i.servers.Broker.ForRun(i.profile, i.task.Run, i.task.Prefix), s.Scope, 0)
	if err != nil {
		return nil, fmt.Errorf("broker: %w", err)
	}

	l, err := traffic.New(traffic.Config{
		Profile: i.profile, Run: i.task.Run, Seed: i.task.Seed, Share: s.Share, Files: i.files, Base: i.clock.runClock, Driver: driver, Plan: &s.Plan,
		Observers:  func(...event.LoadObserver) event.LoadObserver { return i.events },
		Unobserved: true, // the load's own observers run on the lead, which receives all events
		Links:      i.events, TraceEvery: i.task.TraceEvery,
	})
	if err != nil {
		return nil, err
	}
	return loadShare{l}, nil
}

// Run implements share.
func (s loadShare) Run(ctx context.Context) error {
	defer s.Load.Close()
	s.Load.Run(ctx)
	return nil
}

// SetFaults implements share. It does nothing, because only handlers simulate failures.
func (loadShare) SetFaults(workers.Faults) {}

// Status implements share.
func (loadShare) Status() workergroup.Status { return workergroup.Status{} }

// Punctuality implements share. The lead fills in the name and the message count.
func (s loadShare) Punctuality() traffic.Punctuality { return s.Load.Punctuality(0) }

// workShare is a work instance's share of the run: its workers.
type workShare struct{ *workergroup.Connected }

func newWorkShare(ctx context.Context, i *instance, s *start) (share, error) {
	if err := i.checkEffect(&s.Workers.Effect); err != nil { // prepare checked the profile's effect, but this one may differ
		return nil, err
	}

	driver, err := drivers.Driver(i.servers.Broker.ForRun(i.profile, i.task.Run, i.task.Prefix), s.Scope, s.Workers.Workers.Heartbeat)
	if err != nil {
		return nil, fmt.Errorf("broker: %w", err)
	}

	s.Database.URI = ""
	if s.Database.Schema != "" { // never use an address from the lead
		s.Database.URI = i.servers.Postgres
	}
	deps := workergroup.Deps{Base: i.clock.runClock, Driver: driver, Observer: i.events, Links: i.events, Breakers: i.events}
	w, err := workergroup.Connect(ctx, s.Workers, deps, s.Database, func() { _ = i.send(report{}) }) // serve detects a lost lead
	return workShare{w}, err
}

// Begin implements share. It does nothing, because workers consume as soon as they connect.
func (w workShare) Begin() {}

// Walked implements share. It returns nil, because workers have no schedule.
func (w workShare) Walked() <-chan struct{} { return nil }

// Punctuality implements share. It is empty, because workers have no schedule.
func (w workShare) Punctuality() traffic.Punctuality { return traffic.Punctuality{} }

package instances

import (
	"context"
	"fmt"

	"spillway/internal/broker/open"
	"spillway/internal/event"
	"spillway/internal/experiment/load"
	"spillway/internal/experiment/workergroup"
	"spillway/workers/service"
)

// publishing is the share of an instance that publishes.
type publishing struct{ *load.Load }

func newPublishing(_ context.Context, i *instance, s *start) (share, error) {
	driver, err := open.Driver(i.servers.Broker.For(i.profile, i.task.Run, i.task.Prefix), s.Scope, 0)
	if err != nil {
		return nil, fmt.Errorf("broker: %w", err)
	}
	l, err := load.New(load.Config{
		Profile: i.profile, Run: i.task.Run, Seed: i.task.Seed, Share: s.Share, Files: i.files, Base: i.clock.run, Driver: driver, Plan: &s.Plan,
		Observers:  func(...event.LoadObserver) event.LoadObserver { return i.heard },
		Unobserved: true, // what the load adds to its observers is the lead's
		Links:      i.heard, Traced: i.task.Traced,
	})
	if err != nil {
		return nil, err
	}
	return publishing{l}, nil
}

// Run implements share.
func (p publishing) Run(ctx context.Context) error {
	defer p.Load.Close()
	p.Load.Run(ctx)
	return nil
}

// Fail implements share. There is nothing here that could.
func (publishing) Fail(service.Shares) {}

// Heal implements share.
func (publishing) Heal() {}

// Status implements share.
func (publishing) Status(*status) {}

// Punctuality implements share. Whose it is, and of how many messages, the lead knows.
func (p publishing) Punctuality() load.Punctuality { return p.Load.Punctuality(0) }

// working is the share of an instance that consumes.
type working struct{ *workergroup.Connected }

func newWorking(ctx context.Context, i *instance, s *start) (share, error) {
	if err := i.checkEffect(&s.Workers.Effect); err != nil { // it need not be that of the profile
		return nil, err
	}
	driver, err := open.Driver(i.servers.Broker.For(i.profile, i.task.Run, i.task.Prefix), s.Scope, s.Workers.Workers.Heartbeat)
	if err != nil {
		return nil, fmt.Errorf("broker: %w", err)
	}
	if s.Database.URI = ""; s.Database.Schema != "" { // never an address from the lead
		s.Database.URI = i.servers.Postgres
	}
	in := workergroup.Deps{Base: i.clock.run, Driver: driver, Observer: i.heard, Links: i.heard, Breakers: i.heard}
	w, err := workergroup.Connect(ctx, s.Workers, in, s.Database, func() { _ = i.tell(report{}) }) // a lead that is gone is seen by who listens
	return working{w}, err
}

// Begin implements share. Workers work from the start.
func (w working) Begin() {}

// Walked implements share.
func (w working) Walked() <-chan struct{} { return nil }

// Fail implements share.
func (w working) Fail(window service.Shares) { w.Open(window) }

// Heal implements share.
func (w working) Heal() { w.Service.Close() }

// Status implements share.
func (w working) Status(s *status) { s.Simulated, s.Pool = w.Simulated(), w.Pool() }

// Punctuality implements share.
func (w working) Punctuality() load.Punctuality { return load.Punctuality{} }

package experiment

import (
	"context"
	"time"

	"spillway/internal/measure/ledger"
	"spillway/internal/result/verdict"
)

// system is the system under test: spillway's own workers, a service that the run starts, or one that already runs. Its methods are the steps of a
// run that differ between them, in their order. It has no state: that belongs to the run.
type system interface {
	// openDatabase connects to the database of a profile that needs one.
	openDatabase(ctx context.Context, r *servers) (database, error)
	// makePlan sets the plan of the queues.
	makePlan(ctx context.Context, r *run) error
	// start returns when the system is ready for its parts to be made.
	start(ctx context.Context, r *run) error
	// parts returns the functions that add the parts of the run, in their order.
	parts(r *run) []func() error
	// unseenFor returns for how long a message may be where no count shows it.
	unseenFor(r *run) time.Duration
	// gaps returns what cannot be measured of it, as far as is known by now.
	gaps(r *run) ledger.Gaps
	// polled reports whether its results are learned later than they happen, so that they need a history.
	polled() bool
	// connections returns how many connections to the broker the load waits for, beside its own.
	connections(r *run) int
	// serve returns when the consumers that the run controls have ended.
	serve(hard context.Context, r *run) error
	// path returns what the drain polls.
	path(r *run) *path
	// readDatabase and readQueues are the audit of the servers.
	readDatabase(ctx context.Context, r *run, truth *ledger.Truth)
	readQueues(ctx context.Context, r *run, truth *ledger.Truth)
	// history returns when each message ended; nil if the events have told it in time.
	history(r *run) *ledger.History
	// warn adds the warnings that only this kind of system has.
	warn(r *run, f *verdict.Findings)
}

// system returns the system under test of the run's profile.
func (r *servers) system() system {
	switch p := r.o.Profile; {
	case p.InUse():
		return runningService{}
	case p.Service.Given():
		return startedService{}
	default:
		return builtInWorkers{}
	}
}

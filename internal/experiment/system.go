package experiment

import (
	"context"
	"time"

	"spillway/internal/measure/ledger"
	"spillway/internal/result/verdict"
)

// system is the system under test: the built-in workers, a service that the run starts, or one that
// is already running. Its methods are the steps that differ between them, in calling order. The
// implementations are stateless.
type system interface {
	// openDatabase connects to the database of a profile that needs one.
	openDatabase(ctx context.Context, r *servers) (database, error)
	// makePlan sets r.plan, which describes the run's queues.
	makePlan(ctx context.Context, r *run) error
	// start starts the system and waits until its parts can be created.
	start(ctx context.Context, r *run) error
	// partAdders returns the functions that add the parts of the run, in the order in which to call
	// them.
	partAdders(r *run) []func() error
	// unseenFor returns how long a message that still exists may be missing from all queue counts.
	unseenFor(r *run) time.Duration
	// gaps returns the measurements that are so far known to be unavailable.
	gaps(r *run) ledger.Gaps
	// pollsForResults reports whether the run learns of handled messages by polling, and so only after a
	// delay. The times at which they were really handled then come from the history method.
	pollsForResults() bool
	// connections returns how many broker connections the load waits for, in addition to its own.
	connections(r *run) int
	// serve runs the consumers that the run controls until they exit. Cancelling hardStopCtx aborts
	// them.
	serve(hardStopCtx context.Context, r *run) error
	// drainer returns the drainer for the system's queues.
	drainer(r *run) *drainer
	// readDatabase and readQueues add what the servers hold to truth, for the audit.
	readDatabase(ctx context.Context, r *run, truth *ledger.Truth)
	readQueues(ctx context.Context, r *run, truth *ledger.Truth)
	// history returns when each message completed, or nil if events report completions promptly.
	history(r *run) *ledger.History
	// warn adds the warnings specific to this kind of system.
	warn(r *run, f *verdict.Findings)
}

// system returns the system under test of the run's profile.
func (srv *servers) system() system {
	switch p := srv.opts.Profile; {
	case p.ServiceAlreadyRunning():
		return runningService{}
	case p.Service.Configured():
		return startedService{}
	default:
		return builtInWorkers{}
	}
}

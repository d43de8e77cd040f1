// Package injector is the part of a run that breaks what its profile asks for, and tells what it did to the messages: each fault with its
// window, the evidence that it had an effect, and the storm of retries that followed.
package injector

import (
	"context"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/experiment/part"
	"spillway/internal/fault"
	"spillway/internal/measure/ledger"
	"spillway/internal/measure/storm"
	"spillway/internal/measure/wiretap"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/stack"
	"spillway/workers"
	"spillway/workers/service"
)

// Runner carries out the faults of one run. Call New, then Prepare, then Run.
type Runner struct {
	part.None
	Config

	workers  Workers
	timeline *fault.Timeline
	storm    *storm.Recorder // hears nothing in a run without faults
	meter    *storm.Meter    // nil if returns from retries cannot be observed
	debtMax  int             // messages in tiers, at most
	evidence evidence
	slow     *slowAnswers // nil when no fault asks for it

	watchers []wiretap.Observer // faults that take their evidence from the wire; appended to in Prepare only
}

// Config is what a Runner needs.
type Config struct {
	Profile  *profile.Profile
	Plan     *topology.Plan
	Base     *event.Clock
	Messages Messages
	Links    Links
	Gaps     func() ledger.Gaps                               // what cannot be measured, as far as is known by now; nil for nothing
	Changed  func(kind string, active bool, at time.Duration) // hears when a fault begins and when it is healed

	// What can be broken.
	Control                  func(service string) stack.Control                             // nil for a server that is not ours
	Login                    func(ctx context.Context) (product, version string, err error) // at the broker
	Depths                   func(ctx context.Context) (ready map[string]int, err error)    // by queue
	Broker                   admin.Breakable
	DeclaredAt               time.Time // when its queues were
	Database                 Database
	Service                  Service        // the user's own; of no use in a run without
	Tap                      *wiretap.Proxy // nil unless that service is observed on the wire
	BrokerLink, DatabaseLink *fault.Link    // nil when no fault asks for one
}

// Messages is what the ledger knows of them.
type Messages interface {
	Counts() ledger.Counts
	View(now time.Duration) ledger.View
}

// Links is what is known of the connections.
type Links interface {
	Reconnects() int64
	BlockedFor(now time.Duration) time.Duration
}

// Workers are those of the run, as far as they can be broken.
type Workers interface {
	Fail(window service.Shares)
	Heal()
	Simulated() int64
	KillAt(ctx context.Context, at workers.Point) (bool, error)
	Freeze(ctx context.Context) (silent func() time.Duration, release func() error, err error)
}

// Service is the user's own, as far as it can be broken.
type Service interface {
	// Ready returns nil when the service works.
	Ready(ctx context.Context) error
	// Kill ends one process by SIGKILL, and reports whether there was any. It is started again.
	Kill() bool
	// Freeze stops one process until release.
	Freeze() (release func(), err error)
	// Halt lets the service end, and keeps it from being started again until release.
	Halt() (release func())
	// Broken returns how many processes have ended by Kill or Halt, and how many were frozen.
	Broken() (ended, frozen int64)
}

// Database is that of the run, as far as it can be broken.
type Database interface {
	Ping(ctx context.Context) error
	PoolStats() postgres.PoolStats
	HoldConnections(ctx context.Context, leave int) (release func(), err error)
	HoldSnapshot(ctx context.Context) (*postgres.Snapshot, error)
	LockRow(ctx context.Context, sku string) (*postgres.RowLock, error)
}

// New returns a runner that can be told of messages.
func New(c Config) *Runner {
	if c.Gaps == nil {
		c.Gaps = func() ledger.Gaps { return 0 }
	}
	width := storm.BinWidth(c.Plan.ShortestTier())
	if c.Tap != nil { // returns are counted as in the service's log, whichever of its delays are known
		width = time.Second
	}
	r := &Runner{Config: c, storm: storm.NewRecorder(width)}
	if !c.Gaps().Has(ledger.NoDeliveries) {
		r.meter = storm.NewMeter(width)
	}
	if c.BrokerLink != nil || c.DatabaseLink != nil {
		r.slow = &slowAnswers{}
	}
	return r
}

// Prepare places the profile's faults on the run's clock. The error says which of them this machine cannot have.
func (r *Runner) Prepare(w Workers) error {
	r.workers = w
	l := &r.Profile.Load
	r.timeline = fault.NewTimeline(r.Base, part.LeadTime+l.Warmup+l.Duration, r.entries(), r.Changed)
	return r.timeline.Available()
}

// Run carries the faults out, and returns when all are healed. When ctx ends no further one begins.
func (r *Runner) Run(ctx context.Context) { r.timeline.Run(ctx) }

// LoadObservers returns who hears of the load.
func (r *Runner) LoadObservers() event.Load {
	var all event.Load
	if len(r.Profile.Faults) > 0 {
		all = append(all, r.storm, confirmsHeard{answerGaps: &r.evidence.confirms})
	}
	if r.slow != nil {
		all = append(all, r.slow)
	}
	return all
}

// WorkObservers returns who hears of the work.
func (r *Runner) WorkObservers() event.Work {
	var all event.Work
	if r.meter != nil {
		all = append(all, r.returnsTo(r.meter))
	}
	if len(r.Profile.Faults) > 0 {
		all = append(all, r.returnsTo(r.storm), &r.evidence)
	}
	if r.slow != nil {
		all = append(all, r.slow)
	}
	return all
}

// returnsTo adapts a counter of returns to the wire, where only a delivery shows one.
func (r *Runner) returnsTo(counter event.WorkObserver) event.WorkObserver {
	if r.Tap != nil {
		return storm.OnDelivery{WorkObserver: counter}
	}
	return counter
}

// Observe implements wiretap.Observer.
func (r *Runner) Observe(e *wiretap.Event) {
	for _, w := range r.watchers {
		w.Observe(e)
	}
}

// Meter returns the source of the retry storm size, or nil if it cannot be measured. The result has the peak of what was polled from it.
func (r *Runner) Meter() *storm.Meter { return r.meter }

// Viewed hears of the oldest message and of the retries under way.
func (r *Runner) Viewed(v ledger.View) {
	r.debtMax = max(r.debtMax, v.RetryDebt)
	if len(r.Profile.Faults) > 0 {
		r.storm.Sample(storm.Sample{At: v.At, Age: v.Unsettled, Debt: v.RetryDebt})
	}
}

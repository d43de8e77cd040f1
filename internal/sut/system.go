// Package sut defines the boundary between a run and the system under test. Package builtin
// implements it for spillway's own workers, and package userservice for a user's service. A System owns its
// state and declares what it observes; it never refers to the run.
package sut

import (
	"context"
	"iter"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/event"
	"spillway/internal/fault/injector"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/host"
	"spillway/internal/observe/ledger"
	"spillway/internal/observe/monitor"
	"spillway/internal/observe/stages"
	"spillway/internal/observe/utilization"
	"spillway/internal/observe/wiretap"
	"spillway/internal/result"
	"spillway/internal/sut/cleanup"
	"spillway/internal/sut/workergroup"
	"spillway/internal/traffic"
	"spillway/internal/traffic/requests"
	"spillway/internal/validate/account"
)

// System is the system under test. Its methods are listed in calling order. Observes may be called
// at any time after Start, from any goroutine.
type System interface {
	// OpenDatabase connects to the database of a profile that needs one. It also returns what
	// Database.Provision will create, which is zero if that is nothing.
	OpenDatabase(ctx context.Context) (Database, cleanup.Resource, error)
	// MakePlan sets Env.Plan, which describes the run's queues.
	MakePlan(ctx context.Context) error
	// Start starts the system on the provisioned servers, and waits until its parts can be created.
	// dir receives its logs.
	Start(ctx context.Context, dir string) (Started, error)
	// Assemble adds the system's parts to the run.
	Assemble(w Wiring) (Consumers, error)
	// Observes returns what the run can see of the system. The set may change during the run.
	Observes() result.Observed
	// Pending returns the number of messages in the queues that a drain has to wait for.
	Pending(ctx context.Context) (int, error)
	// Stopping is called after the drain, just before the consumers are stopped.
	Stopping(ctx context.Context, facts *lifecycle.Facts)
	// ReadDatabase and ReadQueues add what the servers hold to truth, for the audit.
	ReadDatabase(ctx context.Context, facts *lifecycle.Facts, truth *account.Truth)
	ReadQueues(ctx context.Context, facts *lifecycle.Facts, truth *account.Truth)
	// History returns when each message completed, or nil if events report completions promptly.
	History(facts *lifecycle.Facts) *lifecycle.History
	// Close ends the system's processes. It may be called at any time.
	Close()
}

// Started is what the run's own parts need to know about a started system.
type Started struct {
	UnseenFor time.Duration // how long a message that still exists may be missing from all queue counts
	// Polled means that the run learns of handled messages by polling, and so only after a delay.
	// The times at which they were really handled then come from System.History.
	Polled  bool
	Stages  stages.Config
	Service func(process string) injector.Service // returns the target of a service fault; nil with built-in workers
	Tap     *wiretap.Proxy                        // the wire observer: a proxy that reads the service's AMQP traffic; may be nil
	Fronts  []injector.Front                      // the proxies at which a user's service connects

	Commits            injector.Commits // the target of faults at commits; nil if they are not read
	CommitsUnavailable string           // why Commits is nil

	Dependency injector.Dependency // the target of lost responses; nil without that stand-in

	// AwaitFinished is nil unless the run is a serial reference run; see traffic.Config.
	AwaitFinished func(ctx context.Context, seq int64) bool

	// These are nil unless the load is HTTP requests.
	Requests traffic.Requests
	Producer injector.Producer
}

// Wiring is what a system's parts are connected to.
type Wiring struct {
	Clock    *event.Clock
	Seed     uint64
	Messages MessageLog
	Monitor  *monitor.Monitor
	Traced   bool
	Usage    *host.Usage
	Facts    *lifecycle.Facts // filled in as the run proceeds

	Add        func(parts ...lifecycle.Part) // adds parts to the run, which closes them
	Observer   func() event.WorkObserver     // returns the observers among the parts that were added so far
	Load       func() *traffic.Load          // the load is created after its observers, so call it only later
	ServerDied func() bool
	Committed  func(seq int64, at time.Duration, tables string) // adds a commit to the timeline of a message; not with Env.Unobserved
	Timeline   requests.Timeline                                // adds the steps of a request to its timeline; not with Env.Unobserved
	// Remote returns the constructor of workers in other instances. It is nil if there are none.
	Remote func(c *workergroup.GroupConfig) func([]workergroup.WorkerConfig) workergroup.Remote
}

// Consumers is the side of an assembled system that takes messages from the queues.
type Consumers struct {
	Workers     *workergroup.Group
	Connections int                         // broker connections that the load waits for, besides its own
	Meter       func(c *utilization.Config) // fills in the system's capacities, and how to sample their use

	// The remaining functions may be nil.

	// Attach passes the system's own events to those of the run's parts that observe them.
	Attach func(parts []lifecycle.Part)
	// Parked returns how many unresolved messages are in parking queues that only a peek reveals.
	Parked func(ctx context.Context) int
	// Missing returns how many confirmed messages are neither finished nor known to be parked. The
	// drain waits for them although no queue holds them, since consumers may store work for later.
	Missing func(ctx context.Context) int
	// IgnoresRest reports whether the consumers are known to ignore the unfinished messages, so that a drain with
	// empty queues need not wait for them.
	IgnoresRest func() bool
	// LastFinished returns when a message was last seen to be finished.
	LastFinished func() time.Duration
	// Timer returns what the broker withholds from the consumers, and for how long.
	Timer func(ctx context.Context) (admin.Progress, error)
	// MaxQueued returns how many ready messages the work queue takes, or 0 if it has no known limit.
	MaxQueued func(ctx context.Context) int64
	// Pause stops consumers that are already running. resume returns when they are ready again.
	Pause func(ctx context.Context) (resume func(context.Context) error, err error)
	// AwaitGrace waits for as long as consumers that were stopped just now have to exit. It returns false if ctx is done first.
	AwaitGrace func(ctx context.Context) bool
	// Recovered returns when the system has shown that it works after its faults, or when ctx is done.
	Recovered func(ctx context.Context)
	// Refusal returns an error as soon as the load shows that the profile does not fit the system, or nil when ctx
	// is done. The run then ends with that error, and without a result.
	Refusal func(ctx context.Context) error
}

// MessageLog tracks the messages of a run. It is the ledger, which records each message, or
// plain counters with Env.Unobserved.
type MessageLog interface {
	event.LoadObserver
	event.WorkObserver
	Counts() ledger.Counts
	RetriesOfAll() map[int]int64
	View(now time.Duration) ledger.View
	Span() int64
	Account(t *account.Truth) account.Account
	Exceptions(t *account.Truth, a account.Account) iter.Seq[account.Exception]
	Unresolved(seq int64) bool
	Redriven(seq int64, at time.Duration)
	Expired(now time.Duration, f func(seq int64))
	Emptied(at time.Duration)
	Polled(at time.Duration, inWork, inTiers int)
	LeftTier(due, delivered time.Duration) time.Duration
	TakeEnded() time.Duration
	LastFinishedAt() time.Duration
	SetDepths(at time.Duration, where ledger.QueueDepths)
	Keep(n int, now time.Duration)
}

// StepTimeout bounds short setup and shutdown steps.
const StepTimeout = 5 * time.Second

// Package injector is the part of a run that injects the profile's faults. For each fault, it
// reports the window, the evidence that it had an effect, and the retry storm that followed.
//
// A new counter of a fault needs a name in internal/profile/counters.go.
// internal/result/evidence.go says which counters show a provoked duplicate or crash.
package injector

import (
	"context"
	"sync/atomic"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/fault"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/ledger"
	"spillway/internal/observe/storm"
	"spillway/internal/observe/wiretap"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/stack"
	"spillway/workers"
	"spillway/workers/service"
)

// Runner injects the faults of one run. Call New, then Prepare, then Run.
type Runner struct {
	lifecycle.None
	Config

	workers      Workers
	service      Service // all of its processes
	timeline     *fault.Timeline
	storm        *storm.Recorder // records retries and message ages over time; unused in a run without faults
	meter        *storm.Meter    // rate of messages returning from retry tiers; nil if that cannot be observed
	maxRetryDebt int             // peak number of messages in retry tiers
	reconnects   reconnectLog
	evidence     evidence
	slow         *slowResponses // nil unless the run has a fault proxy

	disconnects atomic.Int64       // of the service, on the wire
	publishes   atomic.Int64       // likewise
	watchers    []wiretap.Observer // faults whose evidence comes from Tap; appended to in Prepare only
}

// Config configures a Runner.
type Config struct {
	Profile      *profile.Profile
	Plan         *topology.Plan
	Base         *event.Clock
	Messages     Messages
	Links        Links
	Observed     func() result.Observed                                  // returns what the run can see so far; nil for everything
	UntilHit     bool                                                    // a fault outlasts its window until it has hit
	FaultChanged func(kind, class string, active bool, at time.Duration) // called when a fault starts or is healed

	// What faults act on, and how they check it.
	Control                  func(service string) stack.Control                             // by name, such as stack.PostgreSQL; returns nil for an external server
	Login                    func(ctx context.Context) (product, version string, err error) // logs in to the broker
	Depths                   func(ctx context.Context) (ready map[string]int, err error)    // ready messages by queue
	Broker                   admin.Breakable
	DeclaredAt               time.Time // when the queues were declared
	Database                 Database
	Processes                func(process string) Service // returns those of the user's service that a fault names; nil with built-in workers
	Producer                 Producer                     // nil unless the load is HTTP requests
	Tap                      *wiretap.Proxy               // proxy that observes the service's AMQP traffic ("the wire"); may be nil
	Fronts                   []Front                      // the proxies at which the service connects
	Commits                  Commits                      // the service's commits; nil if they are not read
	CommitsUnavailable       string                       // then why not
	Dependency               Dependency                   // nil without that stand-in
	BrokerLink, DatabaseLink *fault.Link                  // fault proxies; nil unless a fault or network delay needs them
}

// Messages is the part of the ledger that the Runner reads.
type Messages interface {
	Counts() ledger.Counts
	View(now time.Duration) ledger.View
}

// Links reports on the run's broker connections.
type Links interface {
	Reconnects() int64
	BlockedFor(now time.Duration) time.Duration
}

// Workers is what faults do to the built-in workers; see workergroup.Group.
type Workers interface {
	Fail(fault service.Shares) (heal func())
	Hits() workers.Hits
	KillAt(ctx context.Context, at workers.Point) (bool, error)
	Freeze(ctx context.Context) (silent func() time.Duration, release func() error, err error)
}

// Service is what faults do to the user's service.
type Service interface {
	// Ready returns nil if the service is ready.
	Ready(ctx context.Context) error
	// Kill freezes one process, and kills it if aim then returns true. It reports whether the
	// process and its descendants are gone. The process is restarted.
	Kill(ctx context.Context, aim func() bool) (killed bool)
	// InHand returns how many messages the service has taken from the broker and not finished.
	InHand(ctx context.Context) (int, error)
	// Committed returns the service's committed offsets by partition, if the broker has commits
	// instead of acks.
	Committed(ctx context.Context) (offsets map[int32]int64, commits bool, err error)
	// Freeze suspends one process until release is called.
	Freeze() (release func(), err error)
	// Halt stops the service and prevents its restart until release is called.
	Halt() (release func())
	// FaultCounts returns how many processes Kill and Halt have ended, and how many were frozen.
	FaultCounts() (ended, frozen int64)
	// Restarting reports whether a process has crashed after since, and its successor has had no work yet.
	Restarting(since time.Time) bool
}

// Database is what faults do to the run's database.
type Database interface {
	Ping(ctx context.Context) error
	PoolStats() postgres.PoolStats
	HoldConnections(ctx context.Context, leave int) (release func(), err error)
	HoldSnapshot(ctx context.Context) (*postgres.Snapshot, error)
	LockRow(ctx context.Context, sku string) (*postgres.RowLock, error)
}

// New returns a Runner that is ready to observe events.
func New(c Config) *Runner {
	if c.Observed == nil {
		c.Observed = func() result.Observed { return result.SeeAll }
	}
	width := c.stormBinWidth()
	r := &Runner{Config: c, storm: storm.NewRecorder(width)}
	r.evidence.onlyDatabaseCalls = canTellDatabaseCalls(c.Profile)
	if c.Processes != nil {
		r.service = c.Processes("")
	}
	if !c.Observed().Lacks(result.SeeDeliveries) {
		r.meter = storm.NewMeter(width)
	}
	if c.BrokerLink != nil || c.DatabaseLink != nil {
		r.slow = &slowResponses{}
	}
	return r
}

func (c *Config) stormBinWidth() time.Duration {
	if c.Tap != nil { // bins of whole seconds can be compared with the service's own log
		return time.Second
	}
	return storm.BinWidth(c.Plan.ShortestTierDelay())
}

// NewMeter returns a further meter like Meter, for a part of the messages, and the observer that feeds it.
func (r *Runner) NewMeter() (*storm.Meter, event.WorkObserver) {
	meter := storm.NewMeter(r.stormBinWidth())
	return meter, r.retryReturnObserver(meter)
}

// Prepare schedules the profile's faults on the run's clock. It returns an error if one of them
// cannot be injected here.
func (r *Runner) Prepare(w Workers) error {
	r.workers = w
	l := &r.Profile.Load
	r.timeline = fault.NewTimeline(r.Base, lifecycle.LeadTime+l.Warmup+l.Duration, r.timelineEntries(), r.FaultChanged)
	r.timeline.Idle = func() bool { return new(r.Messages.View(r.Base.Now())).Unresolved() == 0 }
	return r.timeline.Available()
}

// Run injects the faults and returns when all are healed. No further fault starts once ctx is done.
func (r *Runner) Run(ctx context.Context) { r.timeline.Run(ctx) }

// LoadObservers returns the Runner's observers of load events.
func (r *Runner) LoadObservers() event.Load {
	var all event.Load
	if len(r.Profile.Faults) > 0 {
		all = append(all, r.storm, confirmObserver{responseGaps: &r.evidence.confirms})
	}
	if r.slow != nil {
		all = append(all, r.slow)
	}
	return all
}

// WorkObservers returns the Runner's observers of worker events.
func (r *Runner) WorkObservers() event.Work {
	var all event.Work
	if r.meter != nil {
		all = append(all, r.retryReturnObserver(r.meter))
	}
	if len(r.Profile.Faults) > 0 {
		all = append(all, r.retryReturnObserver(r.storm), &r.evidence)
	}
	if r.slow != nil {
		all = append(all, r.slow)
	}
	return all
}

// retryReturnObserver wraps a counter of messages that return from retry tiers. If the service is observed on
// the wire, such a return is visible only as a delivery, so the wrapper counts it then.
func (r *Runner) retryReturnObserver(counter event.WorkObserver) event.WorkObserver {
	if r.Tap != nil {
		return storm.RetryOnRedelivery{WorkObserver: counter}
	}
	return counter
}

// Observe implements wiretap.Observer. It passes the service's AMQP traffic to the faults that take
// their evidence from it.
func (r *Runner) Observe(e *wiretap.Event) {
	switch e.Kind {
	case wiretap.Disconnected:
		r.disconnects.Add(1)
	case wiretap.Published:
		r.publishes.Add(1)
	default:
	}
	for _, w := range r.watchers {
		w.Observe(e)
	}
}

// Meter returns the meter of the retry storm size, or nil if that cannot be measured. The caller
// polls it, and Report puts the highest polled value into the result.
func (r *Runner) Meter() *storm.Meter { return r.meter }

// ObserveView records a sample of the oldest message's age and the number of pending retries.
func (r *Runner) ObserveView(v ledger.View) {
	r.maxRetryDebt = max(r.maxRetryDebt, v.RetryDebt)
	if len(r.Profile.Faults) > 0 {
		r.storm.Sample(storm.Sample{At: v.At, Age: v.Unsettled, Debt: v.RetryDebt, Queued: v.Pending + v.Backlog + v.Held})
		r.reconnects.observe(v.At, r.Links.Reconnects())
	}
}

// Postpone delays all faults, for a load that starts later than planned. Call it between Prepare
// and Run.
func (r *Runner) Postpone(delay time.Duration) { r.timeline.Postpone(delay) }

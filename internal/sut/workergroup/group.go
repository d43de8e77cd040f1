package workergroup

import (
	"context"
	"fmt"
	"sync"
	"time"

	"spillway/internal/broker/drivers"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/workers"
	"spillway/workers/effect"
	"spillway/workers/scale"
	"spillway/workers/service"
)

// Group is the part that runs the workers, in this process or in others.
type Group struct {
	lifecycle.None

	runner    runner
	workers   *profile.Workers
	poolStats func() postgres.PoolStats // statistics of the pool in this process

	remote    Remote     // same as runner; nil for in-process workers
	processes *Processes // same as runner; nil unless the workers are child processes
	service   *Service   // same as runner; nil unless the workers are in-process
	scaler    *scaler    // nil without autoscaling

	faultsMu sync.Mutex // guards faults
	faults   workers.Faults
}

// runner runs workers.
type runner interface {
	Run(ctx context.Context) error
	Stop()
	SetFaults(workers.Faults)
	// Status returns the counters as they were last reported.
	Status() Status
}

// Remote runs workers in other processes.
type Remote interface {
	runner
	// SyncClocks waits until the processes have adopted the run's clock, or ctx is done.
	SyncClocks(ctx context.Context)
	// CPU returns the CPU time of the processes, as far as it is known.
	CPU() time.Duration
	// Deaths returns an error for each process that exited unexpectedly.
	Deaths() []error
}

// GroupConfig configures a Group.
type GroupConfig struct {
	WorkerConfig WorkerConfig
	Deps         Deps // for in-process workers; clock and observers also serve remote ones

	// NewRemote creates workers in other instances of spillway, with one configuration for each
	// instance. If it is nil, worker processes are children of this one.
	NewRemote func(shares []WorkerConfig) Remote

	// For child processes, which open their own connections.
	Broker   drivers.Address
	Scope    string          // the run's namespace on the broker
	Postgres postgres.Config // an empty URI means no database

	PoolStats func() postgres.PoolStats // statistics of the pool in this process; nil without a database
}

// NewGroup creates the workers. Run starts them.
func NewGroup(c GroupConfig) (*Group, error) {
	g := &Group{workers: &c.WorkerConfig.Workers, poolStats: c.PoolStats}
	if n := c.WorkerConfig.Workers.Processes; n > 0 {
		if c.NewRemote != nil {
			g.remote = c.NewRemote(c.WorkerConfig.split(n))
		} else {
			g.processes = newProcesses(&c)
			g.remote = g.processes
		}
		g.runner = g.remote
		return g, nil
	}
	var err error
	g.service, err = NewService(&c.WorkerConfig, c.Deps)
	g.runner = g.service
	g.scaler = newScaler(&c.WorkerConfig.Workers, g.service)
	return g, err
}

// External is a user's service, which can only be run and stopped.
type External interface {
	Run(ctx context.Context) error
	Stop()
}

// external adapts an External to runner. It cannot simulate failures.
type external struct{ External }

func (external) SetFaults(workers.Faults) {}
func (external) Status() Status           { return Status{} }

// GroupOf returns a Group that runs a user's service.
func GroupOf(w External) *Group { return &Group{runner: external{w}, workers: &profile.Workers{}} }

// Run runs the workers until Stop is called and their deliveries are settled. Cancelling ctx aborts
// them.
func (g *Group) Run(ctx context.Context) error { return g.runner.Run(ctx) }

// Connections returns how many broker connections the workers open at startup: one per worker, plus
// one per process for publishing. It returns 0 for a user's service, whose connections are not
// observed.
func (g *Group) Connections() int {
	if g.remote == nil && g.service == nil {
		return 0
	}
	return g.workers.Count + max(1, g.workers.Processes)
}

// SyncClocks waits until workers in other processes have adopted the run's clock, or ctx is done.
func (g *Group) SyncClocks(ctx context.Context) {
	if g.remote != nil {
		g.remote.SyncClocks(ctx)
	}
}

// Stop makes the workers stop consuming, finish their deliveries and exit.
func (g *Group) Stop() { g.runner.Stop() }

// Fail lets a fault hit the handlers until heal is called. One that hits some workers may overlap with one that hits all.
func (g *Group) Fail(fault service.Shares) (heal func()) {
	place := &g.faults.OfAll
	if fault.Workers > 0 {
		place = &g.faults.OfSome
	}

	g.faultsMu.Lock()
	defer g.faultsMu.Unlock()
	*place = &fault
	g.runner.SetFaults(g.faults)

	return func() {
		g.faultsMu.Lock()
		defer g.faultsMu.Unlock()
		if *place == &fault { // the next fault may have begun a moment ago
			*place = nil
			g.runner.SetFaults(g.faults)
		}
	}
}

// Hits returns the number of attempts that the faults have hit.
func (g *Group) Hits() workers.Hits { return g.runner.Status().Hits }

// KillAt kills a worker process when its next delivery reaches the given point.
func (g *Group) KillAt(ctx context.Context, at workers.Point) (bool, error) {
	return g.processes.KillAt(ctx, at)
}

// Freeze suspends a worker process until release is called. silent returns the time since the
// process last sent a report.
func (g *Group) Freeze(ctx context.Context) (silent func() time.Duration, release func() error, err error) {
	return g.processes.Freeze(ctx)
}

// ObserveDepth passes the number of ready messages to the autoscaler. The monitor calls it.
func (g *Group) ObserveDepth(at time.Duration, ready int) { g.scaler.observe(at, ready) }

// Count returns the current number of workers. Call it only from the goroutine that calls
// ObserveDepth.
func (g *Group) Count() int {
	if g.scaler != nil {
		return g.scaler.current
	}
	return g.workers.Count
}

// Command returns the effect command of the in-process workers, or nil if there is none.
func (g *Group) Command() *effect.Command {
	if g.service == nil {
		return nil
	}
	return g.service.Command()
}

// ChildrenCPU returns a function that reports the CPU time of the worker processes, or nil for
// in-process workers.
func (g *Group) ChildrenCPU() func() time.Duration {
	if g.remote == nil {
		return nil
	}
	return g.remote.CPU
}

// Pool returns the statistics of the handlers' database pools, or the zero value without a
// database.
func (g *Group) Pool() postgres.PoolStats {
	if g.poolStats == nil || g.remote != nil {
		return g.runner.Status().Pool
	}
	return g.runner.Status().Pool.Plus(g.poolStats())
}

// Report implements lifecycle.Part. It writes the peak number of workers, the pool wait and the
// concurrency limit into the result, and records processes that died.
func (g *Group) Report(_ *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	s := &res.Signals
	if g.scaler != nil {
		s.WorkersMax = new(int64(g.scaler.peak))
	}
	if g.poolStats != nil { // without a database, the wait is null rather than 0
		s.PoolWaitSeconds = result.Seconds(g.Pool().Wait)
	}
	if c := g.runner.Status().Limit; c.Max > 0 {
		s.ConcurrencyLimit = &result.ConcurrencyLimit{Min: int64(c.Min), Max: int64(c.Max), End: int64(c.Now)}
	}
	if g.remote != nil {
		for _, err := range g.remote.Deaths() {
			f.Invalid(result.CodeWorkerDied, "%v", err)
		}
	}
}

// scaler adjusts the number of workers to the depth of the work queue. The monitor's goroutine owns
// it during the run. A nil scaler does nothing.
type scaler struct {
	policy  *scale.Scale
	service *Service
	current int // number of workers
	peak    int // highest number so far
}

func newScaler(w *profile.Workers, s *Service) *scaler {
	if w.Scale.Max == 0 {
		return nil
	}
	policy := scale.New(scale.Settings{Min: w.Count, Max: w.Scale.Max, Depth: w.Scale.Depth, Hold: w.Scale.Hold})
	return &scaler{policy: policy, service: s, current: w.Count, peak: w.Count}
}

// observe scales the workers for the given number of ready messages.
func (s *scaler) observe(at time.Duration, ready int) {
	if s == nil {
		return
	}
	want := s.policy.Want(at, s.current, ready)
	if want != s.current {
		s.service.Scale(want)
	}
	s.current = want
	s.peak = max(s.peak, want)
}

// Connected is a Service that owns its database pool, as in a worker process or a work instance.
type Connected struct {
	*Service
	db *postgres.DB // nil without a database
}

// Connect waits for the database, unless its URI is empty, and creates the workers. After each
// failed attempt, it reports the error as a failed connection of every worker, and calls flush to
// send those events.
func Connect(ctx context.Context, c *WorkerConfig, deps Deps, database postgres.Config, flush func()) (*Connected, error) {
	w := &Connected{}
	var err error
	if database.URI != "" {
		w.db, err = postgres.Await(ctx, database, func(attemptErr error) {
			for _, i := range c.indexes() {
				deps.Links.ConnChanged(event.ConnStateOf("worker", workers.Name(i), deps.Base.Now(), attemptErr))
			}
			flush()
		})
		if err != nil {
			return nil, fmt.Errorf("database: %w", err)
		}
		w.db.OpenAll(ctx)
		deps.Pool = w.db.Pool()
	}
	w.Service, err = NewService(c, deps)
	return w, err
}

// Run runs the workers like Service.Run, and then closes the pool.
func (c *Connected) Run(ctx context.Context) error {
	if c.db != nil {
		defer c.db.Close()
	}
	return c.Service.Run(ctx)
}

// Status is Service.Status with the statistics of the pool.
func (c *Connected) Status() Status {
	status := c.Service.Status()
	if c.db != nil {
		status.Pool = status.Pool.Plus(c.db.PoolStats())
	}
	return status
}

package workergroup

import (
	"context"
	"time"

	"spillway/internal/broker/open"
	"spillway/internal/experiment/part"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
	"spillway/workers"
	"spillway/workers/effect"
	"spillway/workers/scale"
	"spillway/workers/service"
)

// Group is the workers of a run as a part of it, in this process or in others.
type Group struct {
	part.None

	runner    runner
	workers   *profile.Workers
	poolStats func() postgres.PoolStats // of the pool in this process

	elsewhere Elsewhere  // the runner; nil when the workers are in this process
	processes *Processes // the same, where they are children of this process
	service   *Service   // the runner; nil when the workers are not in this process
	scaler    *scaler    // nil in a run whose workers stay as many as they are
}

// runner is Service or Processes. Close ends what Open began, and nothing else.
type runner interface {
	Run(ctx context.Context) error
	Stop()
	Open(window service.Shares)
	Close()
	Simulated() int64
}

// Elsewhere is workers in other processes.
type Elsewhere interface {
	runner
	// Synchronise returns when they go by the run's clock as it was set, or ctx ends.
	Synchronise(ctx context.Context)
	// Pool and CPU return the state of all pools together, and the processor time of the processes, as far as they have told.
	Pool() postgres.PoolStats
	CPU() time.Duration
	// Deaths returns how each process ended that ended unasked.
	Deaths() []error
}

// GroupConfig is what a Group needs.
type GroupConfig struct {
	Workers WorkerConfig
	Deps    Deps // of workers in this process; Base and observers serve those in others, too

	// Elsewhere makes workers in processes that others have started, a share for each; nil is children of this process.
	Elsewhere func(shares []WorkerConfig) Elsewhere

	// Of children, which connect themselves.
	Broker   open.Address
	Scope    string          // of the run on it
	Postgres postgres.Config // an empty URI is no database

	PoolStats func() postgres.PoolStats // of the pool in this process; nil without a database
}

// NewGroup makes the workers; Run starts them.
func NewGroup(c GroupConfig) (*Group, error) {
	g := &Group{workers: &c.Workers.Workers, poolStats: c.PoolStats}
	if n := c.Workers.Workers.Processes; n > 0 {
		if c.Elsewhere != nil {
			g.elsewhere = c.Elsewhere(c.Workers.split(n))
		} else {
			g.processes = newProcesses(&c)
			g.elsewhere = g.processes
		}
		g.runner = g.elsewhere
		return g, nil
	}
	var err error
	g.service, err = NewService(&c.Workers, c.Deps)
	g.runner, g.scaler = g.service, newScaler(&c.Workers.Workers, g.service)
	return g, err
}

// Others are workers that others wrote: they can be started and stopped, and no more.
type Others interface {
	Run(ctx context.Context) error
	Stop()
}

// others is what Others are to a Group. None of their calls fails because a profile says so.
type others struct{ Others }

func (others) Open(service.Shares) {}
func (others) Close()              {}
func (others) Simulated() int64    { return 0 }

// GroupOf makes workers of those that others wrote.
func GroupOf(w Others) *Group { return &Group{runner: others{w}, workers: &profile.Workers{}} }

// Run runs the workers until Stop and everything held is settled, or until ctx, the hard stop, ends.
func (g *Group) Run(ctx context.Context) error { return g.runner.Run(ctx) }

// Connections returns how many the workers open at their beginning: one each, and one for each process to publish by. Of workers that others wrote
// nothing is heard.
func (g *Group) Connections() int {
	if g.elsewhere == nil && g.service == nil {
		return 0
	}
	return g.workers.Count + max(1, g.workers.Processes)
}

// Synchronise returns when workers in other processes go by the run's clock as it was set, or ctx ends.
func (g *Group) Synchronise(ctx context.Context) {
	if g.elsewhere != nil {
		g.elsewhere.Synchronise(ctx)
	}
}

// Stop lets the workers take nothing new, finish what they hold, and end.
func (g *Group) Stop() { g.runner.Stop() }

// Fail puts failure shares in place of the usual ones, until Heal.
func (g *Group) Fail(window service.Shares) { g.runner.Open(window) }

// Heal ends what Fail began.
func (g *Group) Heal() { g.runner.Close() }

// Simulated returns how many attempts the failure model let fail.
func (g *Group) Simulated() int64 { return g.runner.Simulated() }

// KillAt kills a process of workers as its next delivery comes to a point.
func (g *Group) KillAt(ctx context.Context, at workers.Point) (bool, error) {
	return g.processes.KillAt(ctx, at)
}

// Freeze stops a process of workers until release; silent tells for how long nothing was heard of it.
func (g *Group) Freeze(ctx context.Context) (silent func() time.Duration, release func() error, err error) {
	return g.processes.Freeze(ctx)
}

// Waiting hears how many messages lie ready for the workers. The monitor calls it.
func (g *Group) Waiting(at time.Duration, ready int) { g.scaler.measured(at, ready) }

// Count returns how many workers there are now. It is for the goroutine that calls Waiting.
func (g *Group) Count() int {
	if g.scaler != nil {
		return g.scaler.now
	}
	return g.workers.Count
}

// Command returns the command that deliveries are given to; nil without one in this process.
func (g *Group) Command() *effect.Command {
	if g.service == nil {
		return nil
	}
	return g.service.Command()
}

// ChildrenCPU returns the function that tells the processor time of the workers' processes; nil when they are in this one.
func (g *Group) ChildrenCPU() func() time.Duration {
	if g.elsewhere == nil {
		return nil
	}
	return g.elsewhere.CPU
}

// Pool returns the state of the pools that the handlers use; the zero value without a database.
func (g *Group) Pool() postgres.PoolStats {
	switch {
	case g.poolStats == nil:
		return postgres.PoolStats{}
	case g.elsewhere != nil:
		return g.elsewhere.Pool()
	default:
		return g.poolStats()
	}
}

// Report implements part.Part.
func (g *Group) Report(_ *part.Outcome, res *result.Result, f *verdict.Findings) {
	s := &res.Signals
	s.WorkersMax = g.scaler.report()
	if g.poolStats != nil { // else it is unknown, not 0
		s.PoolWaitSeconds = result.Seconds(g.Pool().Wait)
	}
	if g.workers.Adaptive.Enabled {
		c := g.service.Concurrency()
		s.ConcurrencyLimit = &result.ConcurrencyLimit{Min: int64(c.Min), Max: int64(c.Max), End: int64(c.Now)}
	}
	if g.elsewhere != nil {
		for _, err := range g.elsewhere.Deaths() {
			f.Invalid("worker-died", "%v", err)
		}
	}
}

// scaler has as many workers as the depth of the work queue is worth. The monitor's goroutine owns it while the run goes on; nil does
// nothing.
type scaler struct {
	decision *scale.Scale
	service  *Service
	now      int // workers
	most     int // of them so far
}

func newScaler(w *profile.Workers, s *Service) *scaler {
	if w.Scale.Max == 0 {
		return nil
	}
	decision := scale.New(scale.Settings{Min: w.Count, Max: w.Scale.Max, Depth: w.Scale.Depth, Hold: w.Scale.Hold})
	return &scaler{decision: decision, service: s, now: w.Count, most: w.Count}
}

// measured hears how many messages lie ready.
func (s *scaler) measured(at time.Duration, ready int) {
	if s == nil {
		return
	}
	want := s.decision.Want(at, s.now, ready)
	if want != s.now {
		s.service.Scale(want)
	}
	s.now, s.most = want, max(s.most, want)
}

// report returns the most workers at once; nil where their number did not follow anything.
func (s *scaler) report() *int64 {
	if s == nil {
		return nil
	}
	most := int64(s.most)
	return &most
}

package injector

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"spillway/internal/fault"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/attribution"
	"spillway/internal/postgres/decoding"
	"spillway/internal/profile"
	"spillway/internal/stack"
)

// Commits is what faults do at the commits of the user's service; see commits.Observer.
type Commits interface {
	Shapes() (shapes []string, commits int64)
	Hold(ctx context.Context, tried []attribution.Path, act func(terminate func() bool)) (seen attribution.Path, err error)
	FailWrites(ctx context.Context, at decoding.Moment) (*decoding.Failures, error)
	UnmetShapes(met []attribution.Path) []attribution.Path
	UnmetTables(failed []decoding.Failure) (regular, rare []attribution.Path)
	UnmetTypes() []attribution.Path
}

const (
	// sampleCommits is how many commits show the shapes of a service's transactions, and sampleTimeout how
	// long a fault waits for them.
	sampleCommits, sampleTimeout = 5, 10 * time.Second
	// shapeTimeout bounds the wait for a commit. It covers a restart, and a rebalance on Kafka.
	shapeTimeout = 75 * time.Second
	// afterLoad is how long a fault still waits for a commit once the load has ended.
	afterLoad = 10 * time.Second
	// holdTries is how many commits of a shape may pass without waiting. The first can precede the server's
	// new setting.
	holdTries = 10
)

// heldCommits is a fault that strikes after a commit and before its response, once for each shape of
// transaction. The server withholds the response until the run's reader, as its synchronous standby, has
// confirmed the commit.
type heldCommits struct {
	*Runner
	strike func(ctx context.Context, terminate func() bool) (hit bool)

	shapes, held, passed atomic.Int64
	tried, met           []attribution.Path
}

func (r *Runner) crashAfterCommit(f profile.Fault) fault.Fault {
	return r.atHeldCommits(f, func(ctx context.Context, _ func() bool) bool {
		return r.Processes(profile.ProcessAll).Kill(ctx, func() bool { return true }) // it is unknown which process has committed
	})
}

func (r *Runner) lostCommitResponse(f profile.Fault) fault.Fault {
	return r.atHeldCommits(f, func(_ context.Context, terminate func() bool) bool { return terminate() })
}

func (r *Runner) atHeldCommits(f profile.Fault, strike func(context.Context, func() bool) bool) fault.Fault {
	c := &heldCommits{Runner: r, strike: strike}
	h := r.serverFault(f, stack.PostgreSQL, stack.Synchronous)
	if h.Unavailable == "" {
		h.Unavailable = r.CommitsUnavailable
	}
	synchronise := h.Hold
	h.Ping = r.service.Ready
	h.Counters = c.counts
	h.Unmet = func() []string { return pathNames(r.Commits.UnmetShapes(c.met)) }
	h.Hold = func(ctx context.Context) (func(context.Context) error, error) {
		r.awaitSample(ctx)
		release, err := synchronise(ctx)
		if err != nil {
			return nil, err
		}
		if err := c.strikeEachShape(ctx); err != nil {
			return nil, errors.Join(err, release(context.WithoutCancel(ctx)))
		}
		return release, nil
	}
	return h
}

// awaitSample waits until the service has shown what it writes.
func (r *Runner) awaitSample(ctx context.Context) {
	eventually(ctx, sampleTimeout, func() bool {
		_, n := r.Commits.Shapes()
		return n >= sampleCommits
	})
}

func (c *heldCommits) strikeEachShape(ctx context.Context) error {
	l := &c.Profile.Load
	ctx, cancel := context.WithTimeout(ctx, max(0, lifecycle.LeadTime+l.Warmup+l.Duration-c.Base.Now())+afterLoad)
	defer cancel()
	defer func() { c.shapes.Store(int64(len(c.tried) + len(c.untried()))) }()
	for len(c.tried) < c.Profile.MaxCommitShapes() && len(c.untried()) > 0 {
		seen, err := c.strikeNext(ctx)
		if err != nil && ctx.Err() == nil {
			return err
		}
		if !seen {
			break
		}
	}
	return nil
}

// untried returns the shapes that are left. A type of message may show its own only after the first strike.
func (c *heldCommits) untried() []attribution.Path {
	return slices.DeleteFunc(c.Commits.UnmetShapes(c.tried), func(p attribution.Path) bool { return p.Writes == "" })
}

// strikeNext strikes at the next commit of an untried shape, and reports whether one came.
func (c *heldCommits) strikeNext(ctx context.Context) (seen bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, shapeTimeout)
	defer cancel()
	misses := map[attribution.Path]int{}
	for {
		hit := false
		shape, err := c.Commits.Hold(ctx, c.tried, func(terminate func() bool) { hit = c.strike(ctx, terminate) })
		misses[shape]++
		switch {
		case hit:
			c.met = append(c.met, shape)
			c.held.Add(1)
		case shape.Writes == "" || err != nil:
			return false, err
		case misses[shape] < holdTries:
			continue
		default:
			c.passed.Add(1)
		}
		c.tried = append(c.tried, shape)
		return true, nil
	}
}

func pathNames(paths []attribution.Path) (names []string) {
	for _, p := range paths {
		names = append(names, p.String())
	}
	slices.Sort(names)
	return names
}

func (c *heldCommits) counts() []fault.Evidence {
	return []fault.Evidence{
		{Name: profile.CounterCommitsHeld, Value: float64(c.held.Load())},
		{Name: profile.CounterShapes, Value: float64(c.shapes.Load()), Informative: true},
		{Name: profile.CounterShapesNotWaiting, Value: float64(c.passed.Load()), Informative: true},
	}
}

// serializationFailure makes some commits of the user's service fail with SQLSTATE 40001.
func (r *Runner) serializationFailure(f profile.Fault) fault.Fault {
	return r.failWrites(f, decoding.AtCommit, profile.CounterCommitsFailed)
}

func (r *Runner) deadlock(f profile.Fault) fault.Fault {
	return r.failWrites(f, decoding.AtStatement, profile.CounterStatementsFailed)
}

// failWrites returns a fault that fails some writes to each table, and counts them under a name.
func (r *Runner) failWrites(f profile.Fault, at decoding.Moment, counter profile.Counter) fault.Fault {
	var failures *decoding.Failures // the timeline calls a fault on one goroutine
	h, failed := r.triggerFault(f, func(ctx context.Context) (armed []*decoding.Failures, err error) {
		r.awaitSample(ctx)
		if r.Producer != nil && f.Kind == profile.FaultDeadlock { // the two failures in its outbox may both be the relay's
			if armed, err = r.disturbInserts(ctx, f.Kind, r.Producer.EventTables); err != nil {
				return armed, err
			}
		}
		failures, err = r.Commits.FailWrites(ctx, at)
		if err != nil {
			return armed, err
		}
		return append(armed, failures), nil
	})
	h.Counters = func() []fault.Evidence { return []fault.Evidence{{Name: counter, Value: float64(failed.Load())}} }
	if r.Producer == nil {
		r.meetEachTable(h, func(ctx context.Context) ([]decoding.Failure, []string, error) { return failures.List(ctx) })
	}
	return h
}

// meetEachTable keeps a fault armed while it may still meet a further table or type of message, and names the rest.
// list is decoding.Failures.List.
func (r *Runner) meetEachTable(h *fault.HeldFault, list func(context.Context) ([]decoding.Failure, []string, error)) {
	var known []decoding.Failure
	h.IsSpent = func(ctx context.Context) bool {
		failed, armed, err := list(ctx)
		if err != nil {
			return false
		}
		known = failed
		mayMeet := func(p attribution.Path) bool {
			return (p.Writes == "" && len(armed) > 0) || slices.Contains(armed, p.Writes)
		}
		regular, _ := r.Commits.UnmetTables(failed)
		return !slices.ContainsFunc(regular, mayMeet)
	}
	h.Hold = beforeRelease(h.Hold, func(ctx context.Context) { h.IsSpent(ctx) })
	h.Unmet = func() []string { return pathNames(slices.Concat(r.Commits.UnmetTables(known))) }
}

// triggerFault returns a fault of triggers without its counters, and how many writes it has hit once it is healed.
// With an error, arm returns what it has armed so far.
func (r *Runner) triggerFault(f profile.Fault, arm func(context.Context) ([]*decoding.Failures, error)) (*fault.HeldFault, *atomic.Int64) {
	var hit atomic.Int64
	var armed []*decoding.Failures
	end := func(ctx context.Context) (err error) {
		for _, failures := range armed {
			n, endErr := failures.End(ctx)
			hit.Add(n)
			err = errors.Join(err, endErr)
		}
		return err
	}
	return &fault.HeldFault{
		Name: f.Kind, Unavailable: r.CommitsUnavailable, Ping: r.Database.Ping,
		Hold: func(ctx context.Context) (_ func(context.Context) error, err error) {
			if armed, err = arm(ctx); err != nil {
				ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), proofTimeout)
				defer cancel()
				return nil, errors.Join(err, end(ctx))
			}
			return end, nil
		},
		HasHit: func(ctx context.Context) bool {
			return !slices.ContainsFunc(armed, func(failures *decoding.Failures) bool { return !failures.HasHit(ctx) })
		},
	}, &hit
}

package gate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/result"
)

// Gate is what to judge, and how.
type Gate struct {
	Policy    Policy
	Metrics   []compare.Metric // that somebody chose; nil is Gated and the tails
	StopEarly bool             // Run ends when the report is settled
}

// ErrNotComparable is wrapped by Run when the runs were made, but cannot be compared.
var ErrNotComparable = errors.New("the runs cannot be compared")

// Run makes pairs, of which A is the baseline, and judges them. An error is that of a run, or wraps ErrNotComparable.
func (g Gate) Run(ctx context.Context, loop compare.Loop) (*Report, error) {
	if g.StopEarly {
		loop.Settled = g.settled
	}
	was, now, err := loop.Go(ctx)
	if err != nil {
		return nil, err
	}
	r, err := g.Judge(was, now, true)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNotComparable, err)
	}
	return r, nil
}

// RunSeries is Run for a series that stores its runs. It also returns the errors of Series.Loop.
func (g Gate) RunSeries(ctx context.Context, s *compare.Series) (*Report, error) {
	if g.StopEarly {
		s.Settled = g.settled // its progress says that it may end early
	}
	loop, err := s.Loop()
	if err != nil {
		return nil, err
	}
	return g.Run(ctx, loop)
}

func (g Gate) settled(was, now compare.Side) bool {
	if len(now.Runs) < firstLook { // only a broken guarantee decides so early
		return slices.ContainsFunc(now.Runs, (*result.Result).BrokeGuarantee)
	}
	r, err := g.Judge(was, now, true)
	return err == nil && r.Settled()
}

// Judge compares the runs of the candidate, at least one, with those of the baseline. It returns an error of compare.Of if there is nothing
// to judge by, and no guarantee was broken.
func (g Gate) Judge(was, now compare.Side, paired bool) (*Report, error) {
	was.Name, now.Name = "the baseline", "the candidate"
	policy, metrics := g.Policy, g.Metrics
	if policy.Asked = len(metrics) > 0; !policy.Asked {
		metrics = Gated(Outside(now.Runs))
	}
	c, err := compare.Of(was, now, compare.Options{Metrics: metrics, IfPresent: !policy.Asked, Paired: paired})
	if err != nil && !errors.Is(err, compare.ErrNoUsableRuns) && !c.Broke(now) { // else the report says it
		return nil, err
	}
	return Judge(now.Runs[0].Run.Name, c, policy, time.Now()), nil
}

package gate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/result"
	"spillway/internal/validate/values"
)

// Gate configures a regression gate.
type Gate struct {
	Policy  Policy
	Metrics []compare.Metric // chosen by the user; nil means GatedMetrics and tailMetrics
	// Counts also judges a user's service by metrics that a busy machine barely affects: its work per message,
	// CPU time and memory, and a low percentile of its latency. A busy machine then invalidates no run.
	Counts     bool
	StopEarly  bool      // stop as soon as the outcome is clear; see Report.CanStop
	AcceptFor  []string  // reasons for which a slowdown is accepted; see AcceptTrailer
	Allowances []Trailer // the values of AllowTrailer, newest first
	Drills     Drills    // Run adds them to the pairs; the zero value has none
	Model      Model     // Run adds its prediction; the zero value has none
	// LoggedError returns the error that the service has logged in a run, or "". It may be nil.
	LoggedError func(*result.Result) string
	// CompareValues compares the rows and events of a further pair, and returns what all pairs so far have shown.
	// successors has the new names of renamed tables. It may be nil.
	CompareValues func(baseline, candidate *result.Result, successors map[string]string) (values.Findings, error)
	// Drain makes a run that drains a backlog of the given size. If it is nil, the capacity is not compared.
	Drain func(ctx context.Context, step compare.Step, messages int64) (*result.Result, error)

	values *values.Findings // the last result of CompareValues, shared by the copies of a Gate; nil without that func
	// Run sets these from the limits of its loop. deadline is zero without a budget.
	maxPairs int
	deadline time.Time
}

// What a report calls the sides.
const (
	nameBaseline  = "the baseline"
	nameCandidate = "the candidate"
)

// ErrNotComparable is wrapped by Run when the runs completed but cannot be compared.
var ErrNotComparable = errors.New("the runs cannot be compared")

// Run asks the model, performs the pairs, with A as the baseline, and judges them. It returns the error of a run,
// or one that wraps ErrNotComparable.
func (g Gate) Run(ctx context.Context, loop compare.Loop) (*Report, error) {
	prediction := &Prediction{}
	if simulate := g.Model.Simulate; simulate != nil {
		var err error
		if prediction, err = simulate(ctx); err != nil {
			return nil, err
		}
	}
	if failed := g.withoutPairs(prediction); failed != nil {
		return failed, nil
	}
	return g.runPairs(ctx, loop, prediction)
}

func (g Gate) runPairs(ctx context.Context, loop compare.Loop, prediction *Prediction) (*Report, error) {
	if g.CompareValues != nil {
		g.values = &values.Findings{}
	}
	g.maxPairs = loop.Pairs
	if loop.Budget > 0 {
		g.deadline = time.Now().Add(loop.Budget)
	}
	if g.StopEarly {
		loop.CanStop = g.canStop
	}
	runs := map[string][]*result.Result{} // by side
	loop.Run = g.withPairSeeds(loop.Run, runs)
	baseline, candidate, err := loop.Go(ctx)
	if failed, ok := errors.AsType[*StartError](err); ok {
		// The baseline runs first. If it worked, and the candidate has no run, then the change has broken the start.
		if allWork(runs[compare.A]) && len(runs[compare.B]) == 0 {
			return notStarted(runs[compare.A][0], failed.Cause), nil
		}
	}
	if err != nil {
		return nil, err
	}
	r, err := g.Judge(baseline, candidate, true)
	if err == nil && g.cannotSeeCompletions(r) {
		err = ErrNoDoneSignal
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNotComparable, err)
	}
	if err := g.addFurtherRuns(ctx, r, prediction); err != nil {
		return nil, err
	}
	return r, nil
}

type runFunc = func(ctx context.Context, step compare.Step) (*result.Result, error)

// withPairSeeds wraps run, so that both runs of a pair have the same seed. The wrapper also adds
// each result to runs, and compares the values of a complete pair.
func (g Gate) withPairSeeds(run runFunc, runs map[string][]*result.Result) runFunc {
	return func(ctx context.Context, step compare.Step) (*result.Result, error) {
		repeatsSeed := g.values != nil && g.values.NeedsRepeat() // to tell a changed value from chance
		step.Seed = nextSeed(runs[compare.A], runs[compare.B], repeatsSeed)
		r, err := run(ctx, step)
		if err != nil {
			return r, err
		}
		runs[step.Side] = append(runs[step.Side], r)
		if a, b := runs[compare.A], runs[compare.B]; g.values != nil && len(a) == len(b) {
			*g.values, err = g.CompareValues(a[len(a)-1], b[len(b)-1], successors(a, b))
		}
		return r, err
	}
}

// addFurtherRuns measures the capacity, adds the prediction, and runs the drills.
func (g Gate) addFurtherRuns(ctx context.Context, r *Report, prediction *Prediction) (err error) {
	var checks []Check // the first is the capacity
	var drains *pairedRuns
	if g.Drain != nil && r.Comparable() && !failedForBehaviour(r) {
		if checks, err = g.compareCapacity(ctx, r.Comparison, prediction.meetsLoad()); err != nil {
			return err
		}
		drains = checks[0].drains
	}

	if g.Model.ByCapacity != nil {
		prediction = g.Model.ByCapacity(fastestDrains(drains))
	}
	if drains != nil && checks[0].difference != nil && prediction.meetsLoad() {
		checks[0].difference.harm = harmless
	}
	r.addPrediction(prediction)
	r.add(checks...)

	if len(g.Drills.Names) > 0 && r.needsDrills() {
		return g.Drills.addTo(ctx, r)
	}
	return nil
}

// failedForBehaviour reports whether the candidate has failed in a way that no measurement of its speed can change.
func failedForBehaviour(r *Report) bool { return r.Status == Broken || r.HasDefect() }

// needsDrills reports whether drills can add to the verdict. They cannot if it is the worst one
// already, or if a side does not work.
func (r *Report) needsDrills() bool {
	candidateWorks := !slices.ContainsFunc(r.Checks, func(c Check) bool { return c.Name == checkWorks && c.Status == Fail })
	return r.Status != Broken && candidateWorks && r.Comparison.CheckUsable() == nil
}

// RunSeries is like Run for a series that stores its runs. It also returns the errors of
// Series.Loop.
func (g Gate) RunSeries(ctx context.Context, s *compare.Series) (*Report, error) {
	if g.StopEarly {
		s.CanStop = g.canStop // so that its progress output mentions the early stop
	}
	s.Counts = g.Counts && len(g.Metrics) == 0
	loop, err := s.Loop()
	if err != nil {
		return nil, err
	}
	return g.Run(ctx, loop)
}

func (g Gate) canStop(baseline, candidate compare.Side) bool {
	if len(candidate.Runs) == 0 {
		return false
	}
	r, err := g.Judge(baseline, candidate, true)
	if err != nil {
		return false
	}
	cannotBecomeValid := staysInvalid(baseline.Runs) || isUnreached(r.Comparison) // the candidate gets no message
	isInvalidForGood := r.Status == Invalid && cannotBecomeValid
	return r.CanStop() || g.cannotSeeCompletions(r) || isInvalidForGood
}

// staysInvalid reports whether enough runs were all invalid, and not just because the machine was busy.
func staysInvalid(runs []*result.Result) bool {
	couldBeValid := func(r *result.Result) bool { return r.Measured() || r.InvalidOnlyByHost() }
	return len(runs) >= minPairsToJudge && !slices.ContainsFunc(runs, couldBeValid)
}

// cannotSeeCompletions reports whether the default metrics are missing because the commits of a
// service turned out not to show which messages it has completed. More pairs would not change that.
func (g Gate) cannotSeeCompletions(r *Report) bool {
	return len(g.Metrics) == 0 && !failedForBehaviour(r) && lacksDoneSignal(r.Comparison)
}

// Judge compares the candidate's runs, of which there must be at least one, with the baseline's. It
// returns the error of compare.Of if the runs cannot be compared and no guarantee was broken.
func (g Gate) Judge(baseline, candidate compare.Side, paired bool) (*Report, error) {
	baseline.Name = nameBaseline
	candidate.Name = nameCandidate
	metrics := g.Metrics
	g.Policy.MetricsChosen = len(metrics) > 0
	if !g.Policy.MetricsChosen {
		metrics = GatedMetrics(IsUserService(candidate.Runs))
		g.Policy.judgesCosts = g.Counts && paired && IsUserService(candidate.Runs)
		g.Policy.replacesServiceTime = !IsUserService(candidate.Runs) && differInBatches(slices.Concat(baseline.Runs, candidate.Runs))
	}
	if g.Policy.replacesServiceTime {
		metrics = append(metrics, compare.Metric{Path: pathSojournP50})
	}
	c, err := compare.Of(baseline, candidate, compare.Options{
		Metrics:    metrics,
		OmitAbsent: !g.Policy.MetricsChosen,
		Paired:     paired,
	})
	if err != nil {
		// compare.Of returns a comparison even with an error. In these two cases, the report describes the problem.
		isReportable := errors.Is(err, compare.ErrNoUsableRuns) || c.BrokeGuarantee(candidate)
		if !isReportable {
			return nil, err
		}
	}
	// Commits, deliveries and WAL bytes are also costs, whose checks say so themselves if no run has measured them.
	if g.Policy.judgesCosts {
		c.Absent = slices.DeleteFunc(c.Absent, func(path string) bool {
			return slices.Contains([]string{"inbox.commits_per_message", pathDeliveries, pathWAL}, path)
		})
	}
	return g.report(candidate.Runs[0].Run.Name, c), nil
}

// Package builtin plans the built-in workers: how many a load needs, how long a backlog takes to
// drain, what an outage does, and which limit is reached first.
//
// Calibrate extracts handler and server times from runs, Predict simulates any profile with those
// times, and Build searches for the settings that meet the objectives. Each figure comes from both
// the simulation in package sim and the formulas in package queueing, and disagreements are
// reported. docs/reference/plan.md lists what the model ignores.
//
// Build has four parts. A model predicts one choice of settings. The judge says what that misses, and where its
// messages have spent their time. The search follows this evidence through the table of remedies, and sizes the workers
// for each design. The planner writes the best one to the plan.
//
// Terms, besides those of package plan:
//   - A handler does its work (workers.service), which stands for a call to a dependency, and then spends database time
//     on its commit. A chance failure is an attempt that fails at random, outside an outage (workers.fail.transient).
//   - A stack is a broker with its database. All work queues of all stacks get the same load, so a model's profile
//     describes one queue, whereas the request and the plan have the totals.
//   - The ceiling is the rate at which a stack is saturated. It is measured only if a run saturated a server.
//   - The pessimistic case has handlers and servers slower than measured, by the safety margin.
//   - A forecast is the median result of several simulated runs. A parameter named events limits the simulator's events
//     in one run, and so its cost; a larger system is scaled down to fit.
//   - A campaign is the backlog of one class, which waits at the start.
//   - The breaker is the workers' circuit breaker. While it is open, messages wait without using up attempts.
//
// Invariant: only a run that saturated a server shows that server's limit.
package builtin

import (
	"cmp"
	"fmt"
	"slices"

	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
)

// planner writes the result of a search to a plan, with its reasons and predictions.
type planner struct {
	*question

	calibration *Calibration // of a whole stack
	search      *search
	chosen      *outcome // the best solution, or else the closest miss
	model       *model   // has the chosen settings
	forecast    *Forecast
	verdict     *verdict
	ofCurrent   *Forecast // of the current settings, once it is needed
	misses      []miss    // those of the verdict that are certain
	isProven    bool      // the runs show that the servers can deliver the throughput that the settings need

	plan *plan.Plan
}

// Build returns the plan for a request. p holds the initial settings, usually those of a measured
// run. Errors wrap ErrRequest, ErrNoMetric or a simulation error. Objectives that cannot be met are
// not an error.
func Build(req plan.Request, p *profile.Profile, c *Calibration) (*plan.Plan, error) {
	return build(req, p, c, rateBisections)
}

func build(req plan.Request, p *profile.Profile, c *Calibration, bisections int) (*plan.Plan, error) {
	if err := cmp.Or(CheckRequest(&req, p), c.checkBroker(p)); err != nil {
		return nil, err
	}
	if c.MaxRate == 0 {
		return nil, fmt.Errorf("every result %w: rates.applied_per_second", plan.ErrNoMetric)
	}

	var pl *planner
	for _, reading := range readingsOf(req) {
		other, err := chooseSettings(reading, p, c.forNetwork(p))
		if err != nil {
			return nil, err
		}
		if pl == nil || other.isBetterThan(pl) {
			pl = other
		}
	}
	if err := pl.fillPlan(bisections); err != nil {
		return nil, err
	}

	rareClass := pl.rareClassReason()
	reason := cmp.Or(rareClass, c.untriedDesignReason(p))
	if reason == "" && !pl.isProven {
		reason = c.untestedReason()
	}
	if pl.plan.Met && reason != "" {
		pl.plan.MarkUndecided(reason)
		pl.plan.NoRunDecides = rareClass != ""
	}
	return pl.plan, nil
}

func (pl *planner) isMet() bool { return len(pl.misses) == 0 }

func (pl *planner) isBetterThan(other *planner) bool {
	return pl.isMet() && (!other.isMet() || pl.chosen.handlers() < other.chosen.handlers())
}

// chooseSettings finds the settings, and whether the runs prove them.
func chooseSettings(req plan.Request, p *profile.Profile, c *Calibration) (*planner, error) {
	// The backlog of a database outage drains as fast as the servers allow. So if their limit is unknown, first assume
	// that they are no faster than in the fastest run.
	isDatabaseOutage := req.Outage > 0 && req.OutageOf != plan.OfDependency && !trafficVaries(&req)
	if isDatabaseOutage && !c.hasMeasuredCeiling() {
		capped := c.cappedAtMaxRate()
		q := newQuestion(req, p, capped)
		if s := solve(q, q.firstDesign()); s.best() != nil {
			pl, err := newPlanner(s, capped)
			pl.isProven = true
			return pl, err
		}
	}

	q := newQuestion(req, p, c)
	pl, err := newPlanner(solve(q, q.firstDesign()), c)
	if err != nil {
		return nil, err
	}

	// The workers are often far faster than any run was, so the search has had no limit unless one was measured.
	pl.isProven = c.hasMeasuredCeiling()
	if !pl.isProven && pl.isMet() {
		pl.isProven, err = pl.holdsAtMeasuredRate()
	}
	return pl, err
}

// newPlanner returns the planner for a finished search, with the verdict on its settings.
func newPlanner(s *search, c *Calibration) (pl *planner, err error) {
	pl = &planner{question: s.question, calibration: c, search: s, chosen: s.best(), plan: plan.New(s.question.req)}
	if s.judge.err != nil {
		return pl, s.judge.err
	}
	if pl.chosen == nil {
		pl.chosen = s.closest()
	}

	pl.model = pl.chosen.candidate.model
	pl.forecast, err = s.judge.forecastFor(pl.chosen.candidate)
	pl.verdict = s.judge.judge(pl.chosen.candidate, atFullLength)
	pl.misses = slices.DeleteFunc(slices.Clone(pl.verdict.misses), func(m miss) bool { return m.isUncertain }) // Build leaves these undecided
	return pl, err
}

// holdsAtMeasuredRate reports whether the chosen settings work on servers that are no faster than in the fastest run.
func (pl *planner) holdsAtMeasuredRate() (bool, error) {
	if pl.calibration.isUntestedRate(peakRate(pl.model) * float64(pl.req.Queues)) {
		return false, nil
	}
	if pl.req.Outage == 0 {
		return true, nil
	}

	// Catching up after an outage takes more throughput than the load itself, so simulate it.
	capped := *pl.chosen.candidate
	capped.model = pl.model.copyWith(pl.calibration.cappedAtMaxRate().sharedBy(pl.req.Queues), pl.model.profile)
	j := newJudge()
	return j.judge(&capped, atFullLength).isMet(), j.err
}

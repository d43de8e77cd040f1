// Package builtin plans the built-in workers: how many a load needs, how long a backlog takes to drain, what an outage
// does, and which limit is reached first. It also gives a run its advice.
//
// A question presents package workermodel to the search of package solve: it turns a design and its sizes into the keys of
// a profile, and has the steps of each remedy. The planner then writes the chosen settings to the plan.
package builtin

import (
	"cmp"
	"fmt"
	"slices"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/solve"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
)

// planner writes the result of a search to a plan, with its reasons and predictions.
type planner struct {
	*question

	calibration *workermodel.Calibration // of a whole stack
	search      *solve.Search
	chosen      *solve.Outcome     // the best solution, or else the closest miss
	settings    *candidate         // those of chosen
	planned     *workermodel.Model // has them, in the first scenario
	forecast    *workermodel.Forecast
	verdict     *model.Verdict
	misses      []model.Miss          // those of the verdict that are certain
	ofCurrent   *workermodel.Forecast // of the current settings, once it is needed

	plan *plan.Plan
}

// Build returns the plan for a request. p holds the initial settings, usually those of a measured
// run. Errors wrap ErrRequest, ErrNoMetric or a simulation error. Objectives that cannot be met are
// not an error.
func Build(req plan.Request, p *profile.Profile, c *workermodel.Calibration) (*plan.Plan, error) {
	return build(req, p, c, rateBisections)
}

func build(req plan.Request, p *profile.Profile, c *workermodel.Calibration, bisections int) (*plan.Plan, error) {
	if err := checkInputs(&req, p, c); err != nil {
		return nil, err
	}
	pl, err := chooseBestReading(req, p, c)
	if err != nil {
		return nil, err
	}

	if err := pl.fillPlan(bisections); err != nil {
		return nil, err
	}
	return pl.plan, nil
}

func checkInputs(req *plan.Request, p *profile.Profile, c *workermodel.Calibration) error {
	if err := cmp.Or(CheckRequest(req, p), c.CheckBroker(p)); err != nil {
		return err
	}
	if c.MaxRate == 0 {
		return fmt.Errorf("every result %w: rates.applied_per_second", model.ErrNoMetric)
	}
	return nil
}

// chooseBestReading searches for the settings of each reading of a request, and returns the cheapest that is met.
func chooseBestReading(req plan.Request, p *profile.Profile, c *workermodel.Calibration) (*planner, error) {
	planners, err := model.Map(readingsOf(req), func(reading plan.Request) (*planner, error) { return chooseSettings(reading, p, c.ForNetwork(p)) })
	if err != nil {
		return nil, err
	}

	if last := planners[len(planners)-1]; last.isBetterThan(planners[0]) {
		return last, nil
	}
	return planners[0], nil
}

func (pl *planner) isMet() bool { return len(pl.misses) == 0 }

func (pl *planner) isBetterThan(other *planner) bool {
	return pl.isMet() && (!other.isMet() || pl.chosen.Handlers < other.chosen.Handlers)
}

// chooseSettings searches for the settings of a request.
func chooseSettings(req plan.Request, p *profile.Profile, c *workermodel.Calibration) (*planner, error) {
	// The backlog of a database outage drains as fast as the servers allow. So if their limit is unknown, first assume
	// that they are no faster than in the fastest run.
	isDatabaseOutage := req.Outage > 0 && req.OutageOf != model.OfDependency && !workermodel.TrafficVaries(&req.Scenario)
	capped := c.CappedAtMaxRate()
	q, err := newQuestion(req, p, capped)
	if err != nil {
		return nil, err
	}
	if isDatabaseOutage && !c.HasMeasuredCeiling() && serversMaySuffice(q) {
		s, err := search(q, q.firstDesign())
		if err != nil {
			return nil, err
		}
		if len(s.Solutions) > 0 {
			return newPlanner(q, s, capped)
		}
	}

	if q, err = newQuestion(req, p, c); err != nil {
		return nil, err
	}
	s, err := search(q, q.firstDesign())
	if err != nil {
		return nil, err
	}
	return newPlanner(q, s, c)
}

// newPlanner returns the planner for a finished search, with the verdict on its settings.
func newPlanner(q *question, s *solve.Search, c *workermodel.Calibration) (pl *planner, err error) {
	pl = &planner{question: q, calibration: c, search: s, plan: plan.New(q.req)}
	if pl.chosen, err = s.Choice(); err != nil {
		return nil, err
	}
	if pl.chosen, err = withSmallestPool(q, s, pl.chosen); err != nil {
		return nil, err
	}
	pl.settings = q.configure(pl.chosen.Design, pl.chosen.Sizes)
	pl.planned = pl.settings.Model

	verdict, err := s.Verdict(pl.chosen.Settings, model.Final)
	if err != nil {
		return nil, err
	}
	pl.takeVerdict(verdict)
	pl.forecast, err = q.forecastFor(pl.settings)
	return pl, err
}

func (pl *planner) takeVerdict(v *model.Verdict) {
	pl.verdict = v
	pl.misses = slices.DeleteFunc(slices.Clone(v.Misses), func(m model.Miss) bool { return m.IsUncertain }) // these are doubts
}

// fillPlan writes the chosen settings with their verdict, and then what other settings or loads would do.
func (pl *planner) fillPlan(bisections int) error {
	pl.req.ReportStep("the limits of the chosen settings")
	pl.writeQuestion()
	pl.writeSettings()
	if err := cmp.Or(pl.writeVerdict(), pl.writeFigures()); err != nil {
		return err
	}
	addAlarms(pl)
	noteOwnQueue(pl)
	noteWorkerLimit(pl)

	var doubts []model.Doubt
	err := model.All( // each writes other fields
		pl.addScenario,
		func() error { return addOffer(pl) },
		func() error { return addAlternative(pl) },
		func() error { return addLimits(pl, bisections) },
		func() error { return addVariants(pl) },
		func() error { return addDay(pl) },
		func() error { return addDrainTable(pl) },
		func() (err error) { doubts, err = pl.findDoubts(); return err },
	)
	pl.addDoubts(doubts)
	return err
}

// serversMaySuffice reports whether their limit lets an outage's backlog drain in time. A retry queues behind that backlog, so
// the oldest message waits for the outage and then for all of it.
func serversMaySuffice(q *question) bool {
	s := &q.current.Scenario
	limit := q.current.Calibration.Ceiling * q.current.TotalQueues()
	backlog := s.Rate * s.Outage.Seconds()

	isTooOld := s.AgeObjective() > 0 && s.Outage.Seconds()+backlog/limit > s.AgeObjective()
	drainsTooLate := s.Within > 0 && backlog/(limit-s.Rate) > s.Within.Seconds()
	return limit > s.Rate && !isTooOld && !drainsTooLate
}

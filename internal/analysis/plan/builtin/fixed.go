package builtin

import (
	"cmp"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file judges settings in one scenario, without a search. Its planners have neither a search nor a candidate.

// Judge returns the verdict on the settings of a profile in a scenario, with their headroom.
func Judge(req plan.Request, p *profile.Profile, c *workermodel.Calibration) (*plan.Plan, error) {
	pl, err := judgeFixed(req, p, p, c)
	if err != nil {
		return nil, err
	}
	return pl.plan, addHeadroom(pl)
}

// judgeFixed judges some settings by the best reading of a request. current is the profile with which they are compared.
func judgeFixed(req plan.Request, current, settings *profile.Profile, c *workermodel.Calibration) (pl *planner, err error) {
	if err := checkInputs(&req, current, c); err != nil {
		return nil, err
	}

	req.KeepsSettings = true
	for _, reading := range slices.Backward(readingsOf(req)) { // the last has the traffic as it was asked
		other, err := judgeReading(reading, current, settings, c)
		switch {
		case err != nil:
			return nil, err
		case other.plan.Met:
			return other, nil
		case pl == nil, pl.plan.IsMissed() && !other.plan.IsMissed():
			pl = other
		}
	}
	return pl, nil
}

func judgeReading(req plan.Request, current, settings *profile.Profile, c *workermodel.Calibration) (*planner, error) {
	q, err := newQuestion(req, current, c)
	if err != nil {
		return nil, err
	}

	pl := &planner{question: q, calibration: c, planned: q.current, plan: plan.New(req)}
	if settings != current {
		pl.planned = q.current.WithSettings(settings)
		pl.planned.FitLoad()
	}
	if pl.forecast, err = workermodel.SimulateFor(pl.planned, model.Final); err != nil {
		return nil, err
	}
	pl.takeVerdict(workermodel.VerdictOf(pl.planned, pl.forecast))

	pl.writeQuestion()
	var causes []string
	if parks := func(m model.Miss) bool { return m.Kind == model.ParksValid }; !slices.ContainsFunc(pl.misses, parks) { // that is a cause itself
		causes = explain(pl.planned, pl.forecast, pl.misses)
	}
	pl.writeMisses(causes)
	pl.plan.IsCheck = true
	pl.plan.Simulated, pl.plan.Least, pl.plan.Greatest = workermodel.FigureRange(pl.planned, pl.forecast)
	pl.addCertainty(nil)
	pl.addDoubts(workermodel.Unmodelled(pl.planned, pl.forecast))
	if open := dependsOnChance(pl); pl.plan.Met && len(open) > 0 {
		pl.plan.MarkUndecided("some simulated runs miss " + format.List(open) + ", and others do not")
	}
	return pl, nil
}

// dependsOnChance returns the requirements that the typical simulated run meets, and the worst does not.
func dependsOnChance(pl *planner) (open []string) {
	for _, objective := range pl.forecast.BorderlineObjectives(pl.req.SLOs) {
		open = append(open, profile.WithShortNames(objective))
	}

	worst := &pl.plan.Greatest
	if pl.req.Outage > 0 && !pl.req.LimitsParked() && result.OrZero(worst.Parked) > 0 {
		open = append(open, "parked=0")
	}
	if within := pl.req.Within.Seconds(); within > 0 && result.OrZero(worst.DrainSeconds) > within {
		open = append(open, "drain<"+pl.req.Within.String())
	}
	return open
}

func addHeadroom(pl *planner) (err error) {
	if pl.req.Rate == 0 && pl.req.Backlog == 0 { // it has only the backlogs of classes
		return nil
	}

	pl.plan.Headroom, err = plan.FindHeadroom(&pl.req.Scenario, !pl.plan.IsMissed(), func(s model.Scenario) (bool, error) {
		m, err := modelIn(pl, s)
		if err != nil {
			return false, err
		}
		return workermodel.Holds(m)
	})
	return err
}

// modelIn returns the model of the judged settings in another scenario.
func modelIn(pl *planner, s model.Scenario) (*workermodel.Model, error) {
	models, err := workermodel.New([]model.Scenario{s}, pl.original, pl.calibration)
	if err != nil {
		return nil, err
	}
	m := models[0].WithSettings(pl.planned.Profile)
	m.FitLoad()
	return m, nil
}

// addDetails adds what only informs: the headroom, the margin, the untested rate, and the comparison with the current settings.
func addDetails(pl *planner) error {
	pl.writeMissedThresholds()
	return model.All( // each writes other fields
		func() error { return addHeadroom(pl) },
		pl.addScenario,
		func() error { return cmp.Or(addMargin(pl), addUntestedRate(pl)) },
	)
}

func addMargin(pl *planner) error {
	if !pl.isMet() {
		return nil
	}

	slow, err := workermodel.Brief(pl.planned.PessimisticCase())
	if err == nil {
		pl.plan.Pessimistic = slow.Figures
		pl.plan.MarginMisses = plan.MissTexts(slow.Misses)
	}
	return err
}

func addUntestedRate(pl *planner) (err error) {
	if pl.isMet() {
		pl.plan.UntestedRate, err = workermodel.UntestedRate(pl.planned)
	}
	return err
}

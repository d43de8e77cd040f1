package gaterun

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/experiment"
	"spillway/internal/loader"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/sys/interrupt"
)

// simulation predicts both sides of a gate of the built-in workers, from one short run of the base.
type simulation struct {
	runner        *experiment.Runner
	options       DrillOptions
	findAccidents bool // it also predicts the capacity and the survived outage
}

// modelOf returns the model for the sides of a gate.
func modelOf(rn *experiment.Runner, o DrillOptions, hasChosenMetrics bool) gate.Model {
	base, change := o.Profiles[compare.A], o.Profiles[compare.B]
	m := gate.Model{Name: change.Name, Changed: settingDifferences(base, change, nil)}
	hasWorkers := func(p *profile.Profile) bool { return !p.Service.Configured() && !p.PublishesOnly() }
	switch {
	case base.Service.Configured() && change.Service.Configured():
		m.ByCapacity = o.byCapacity(o.Ask)
	case hasWorkers(base) && hasWorkers(change) && (!hasChosenMetrics || len(o.scenarioNames()) > 0):
		m.Simulate = (&simulation{rn, o, !hasChosenMetrics}).predict
	}
	return m
}

// predict implements gate.Model.Simulate.
func (s *simulation) predict(ctx context.Context) (*gate.Prediction, error) {
	c, failure, err := s.calibrate(ctx)
	if err != nil {
		return nil, err
	}

	prediction := &gate.Prediction{Failure: failure, IsSimulated: true}
	if failure != "" {
		for _, name := range s.options.scenarioNames() {
			prediction.Scenarios = append(prediction.Scenarios, gate.Scenario{Name: name})
		}
		return prediction, nil
	}

	return interrupt.Call(ctx.Done(), func() (*gate.Prediction, error) {
		prediction.Scenarios = s.options.judgeScenarios(s.options.Ask, func(_ string, req plan.Request, p *profile.Profile) gate.ScenarioSide {
			return simulateScenario(req, p, c)
		})
		if s.findAccidents {
			prediction.Simulated = simulateAccidents(s.options.Profiles[compare.A], s.options.Profiles[compare.B], c)
		}
		return prediction, nil
	})
}

// calibrate repeats a run that the machine has disturbed. failure says why the last is unusable.
func (s *simulation) calibrate(ctx context.Context) (c *workermodel.Calibration, failure string, err error) {
	const mostRuns = 3
	base := s.options.Profiles[compare.A]
	rn := s.runner.ForSide(compare.A)
	dir := filepath.Join(s.options.Dir, "calibration")
	p, err := loader.Parse(profile.Source{Name: "the profile of the baseline", Data: profile.MarshalWithSecrets(base)}, loader.Overrides{Sets: builtin.ShortProbe(base).Sets})
	if err != nil {
		return nil, "no short run of the baseline is possible: " + err.Error(), nil //nolint:nilerr // the pairs can still be run
	}
	if err := rn.Claim(ctx, dir, base); err != nil {
		return nil, "", err
	}

	for n := 1; ; n++ {
		r, err := compare.ReadOrRun(ctx, filepath.Join(dir, fmt.Sprintf("%02d", n)), "", func(ctx context.Context, dir string) (*result.Result, error) {
			rn.Panel.BeginStep("calibrating the simulation", 0, 1, p.Load.Warmup+p.Load.Duration)
			return rn.Run(ctx, p, "baseline, for the simulation", dir, experiment.EarlyEnd{})
		})
		if err != nil {
			return nil, "", err
		}
		rn.Reuse.Count(r)
		if r.InvalidOnlyByHost() && n < mostRuns {
			continue
		}

		if c, err = workermodel.Calibrate([]model.Run{{Result: r, Profile: p}}); err != nil {
			return nil, "no run could calibrate the simulation: " + cmp.Or(describe.FirstError(r), err.Error()), nil
		}
		return c, "", nil
	}
}

func simulateScenario(req plan.Request, p *profile.Profile, c *workermodel.Calibration) gate.ScenarioSide {
	answer, err := builtin.Judge(req, p, c)
	if err != nil {
		return gate.ScenarioSide{Verdict: gate.Unsure, Why: err.Error()}
	}

	side := gate.ScenarioSide{Verdict: answer.Verdict(), Why: cmp.Or(answer.Cause(), answer.Undecided), Parks: answer.IsMissed() && result.OrZero(answer.Simulated.Parked) > 0}
	if answer.Headroom != nil {
		side.Headroom = &answer.Headroom.Factor
	}
	return side
}

func simulateAccidents(base, change *profile.Profile, c *workermodel.Calibration) *gate.Simulated {
	const loadShare = 0.8 // of the capacity, for a profile that has no rate, or an overload
	both := &gate.Simulated{Base: simulateCapacity(base, c), Change: simulateCapacity(change, c)}
	rate := loadShare * result.OrZero(both.Base.Capacity)
	if base.Load.Rate > 0 {
		rate = min(base.Load.Rate, cmp.Or(rate, base.Load.Rate))
	}
	if rate == 0 {
		return both
	}

	_ = model.All(func() error { return addOutage(&both.Base, base, c, rate) }, func() error { return addOutage(&both.Change, change, c, rate) }) // each side has its error
	return both
}

func simulateCapacity(p *profile.Profile, c *workermodel.Calibration) gate.SimulatedSide {
	switch rate, ignored, err := builtin.Capacity(p, c); {
	case err != nil:
		return gate.SimulatedSide{Why: err.Error()}
	case len(ignored) > 0:
		return gate.SimulatedSide{Why: "the simulation ignores " + format.TruncatedList(ignored)}
	default:
		return gate.SimulatedSide{Capacity: &rate}
	}
}

func addOutage(side *gate.SimulatedSide, p *profile.Profile, c *workermodel.Calibration, rate float64) error {
	seconds, isAtLeast, err := builtin.LongestOutage(p, c, rate)
	if err != nil {
		side.Why = err.Error()
		return err
	}
	side.OutageSeconds = &seconds
	side.IsAtLeast = isAtLeast
	return nil
}

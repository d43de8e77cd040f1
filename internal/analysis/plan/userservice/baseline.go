package userservice

import (
	"slices"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/servicemodel"
	"spillway/internal/result"
)

// addBaseline predicts the instances of the user's profile. Their figures stay unknown if a given setting has changed the
// service itself, since every run had that setting.
func (a *Answer) addBaseline() (err error) {
	if a.req.Before == nil {
		return nil
	}

	n := a.req.Before.Service.Count
	b := &plan.Baseline{RetryRow: plan.RetryRow{Name: "current", Instances: n}}
	a.Before = b

	curve := &a.model.Curve
	changesService := slices.ContainsFunc(a.Given, func(s plan.Setting) bool { return s.Path != model.InstancesKey && a.Changes(s) })
	if changesService || len(a.MissingRunSets) > 0 || curve.IsUntested(n) {
		return nil
	}

	w := servicemodel.WorkloadOf(&a.req.Scenario)
	keepsUp := curve.CapacityOf(n) > w.RateAfter
	b.FallsBehind = !keepsUp && curve.AnySaturated()

	switch {
	case len(a.Retries) > 0 && n == a.Retries[0].Instances:
		b.RetryRow = a.Retries[0]
	case len(a.Retries) > 0:
		b.RetryRow, _, err = predictCurrentRetries(retryQuestion(a.model, &a.req), n)
	case a.IsForFleet():
		err = a.addFleetBaseline(w, keepsUp)
	case keepsUp:
		b.Simulated = servicemodel.PredictSteady(a.model, &a.req.Scenario, n, 1).Figures
		if tests := a.loadTests.withCount(n); len(tests) > 0 {
			b.Objectives = result.Evaluate(a.req.SLOs, tests[len(tests)-1].Result)
		}
	}

	return err
}

// addFleetBaseline predicts the figures of the baseline at its own worst moment, and its timeline at that of the plan.
func (a *Answer) addFleetBaseline(w *servicemodel.Workload, keepsUp bool) error {
	m := a.model
	b := a.Before
	moments := a.Fleet.Timeline
	if len(moments) < 2 { // no fleet was found
		return nil
	}
	if b.Instances == a.plannedCount {
		b.Simulated = a.Simulated
		return nil
	}

	charted := a.chosenPrediction.Episode
	charted.Instances = b.Instances
	charted.Capacity = m.Curve.CapacityOf(b.Instances)
	predicted, err := servicemodel.Predict(m, charted)
	if err != nil {
		return err
	}
	b.Timeline = timelineOf(&predicted, moments[1].Seconds)

	if keepsUp {
		predicted, err = servicemodel.PredictWorst(m, &a.req.Scenario, w.UsualEpisodes(m, charted.Capacity, a.req.Outage.Seconds()))
		b.Simulated = predicted.Figures
	}
	return err
}

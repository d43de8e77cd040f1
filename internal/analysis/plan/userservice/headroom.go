package userservice

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/servicemodel"
	"spillway/internal/result"
)

// This file says how far a recommendation is from missing an objective.

// worstCasePredictor predicts the worst case of a plan's episode for a number of instances. speed is a factor on
// their measured capacity, and outage is in seconds.
type worstCasePredictor func(instances int, speed, outage float64) (servicemodel.Prediction, error)

// addHeadroom adds the effect of losing one of n instances. If the plan is for an outage, and a run
// had one of that kind, it also adds the longest in which the objectives still hold. predictMargin is the model by
// which the instances got their margin.
func (a *Answer) addHeadroom(n int, predict, predictMargin worstCasePredictor) error {
	if len(a.Misses) > 0 {
		return nil
	}
	if err := a.addLostInstance(n, predict, predictMargin); err != nil {
		return err
	}

	// The search goes up to the age objective or, without one, as far as the retries last.
	limit := a.req.AgeObjective()
	if r := a.chosenPrediction.Episode.Retries; limit == 0 && r.Attempts < model.MaxAttempts {
		limit = r.LongestSurvivedOutage().Seconds()
	}

	limit = min(limit, a.model.LongestHeldOutage())
	showsOutage := func(t model.Throughput) bool {
		return servicemodel.HadOutage(&a.req.Scenario, t.Run) && !servicemodel.IsPartlyShortened(t.Result)
	}
	wasRun := a.model.Outage.Run != nil || slices.ContainsFunc(a.model.Runs, showsOutage)
	if a.req.Outage == 0 || !wasRun || limit <= a.req.Outage.Seconds() {
		return nil
	}

	longest, err := longestOutage(&a.req.Scenario, min(limit, model.Day.Seconds()), func(outage float64) (servicemodel.Prediction, error) {
		return predict(n, 1-a.model.Curve.Noise, outage)
	})

	a.LongestOutageSeconds = &longest
	return err
}

// addLostInstance says what n-1 instances do at the pessimistic end. If they meet the objectives there, it also says whether
// they miss the margin, which is then the reason for the last instance.
func (a *Answer) addLostInstance(n int, predict, predictMargin worstCasePredictor) error {
	variant := plan.Variant{Name: "one instance fewer", Outcome: "nothing is handled"}
	if n > 1 {
		noise := a.model.Curve.Noise
		p, err := predict(n-1, 1-noise, a.req.Outage.Seconds())
		if err != nil {
			return err
		}
		variant.Met = servicemodel.Judge(&a.req.Scenario, &p).IsMet()
		variant.Figures = p.Figures
		variant.Outcome = fmt.Sprintf("at the pessimistic end (%s slower), %s", format.Percent(noise), cmp.Or(missText(&a.req.Scenario, &p), mainFigureText(&p)))
	}

	if variant.Met {
		miss, err := findMarginMiss(a.model, &a.req.Scenario, n-1, predictMargin)
		if err != nil {
			return err
		}
		if miss != "" {
			variant.Outcome += fmt.Sprintf(", but at the margin (%s slower), %s", format.Percent(a.model.Curve.Margin), miss)
		}
	}

	a.Variants = append(a.Variants, variant)
	return nil
}

// findMarginMiss says what n instances miss if they are slower by the margin, or returns "".
func findMarginMiss(m *servicemodel.Model, req *model.Scenario, n int, predict worstCasePredictor) (string, error) {
	p, err := predict(n, 1/(1+m.Curve.Margin), req.Outage.Seconds())
	if err != nil {
		return "", err
	}
	miss := missText(servicemodel.WithoutStormObjective(req), &p)
	if u := result.OrZero(p.FinalUtilisation); miss == "" && u > model.MaxUtilisation {
		miss = "utilization exceeds " + format.Percent(model.MaxUtilisation)
	}
	return miss, nil
}

// missText says briefly what a prediction misses, or returns "".
func missText(s *model.Scenario, p *servicemodel.Prediction) string {
	switch misses := servicemodel.Judge(s, p).Misses; {
	case len(misses) == 0:
		return ""
	case misses[0].Kind == model.FallsBehind:
		return "the others do not keep up"
	case slices.ContainsFunc(misses, func(m model.Miss) bool { return m.Objective.Path == model.OldestPath }):
		return mainFigureText(p) + ", which misses"
	default:
		return plan.MissText(&misses[0])
	}
}

func mainFigureText(p *servicemodel.Prediction) string {
	switch {
	case p.OldestAgeMaxSeconds != nil:
		return "oldest age " + result.DurationText(*p.OldestAgeMaxSeconds)
	case p.DrainSeconds != nil:
		return "drain time " + result.DurationText(*p.DrainSeconds)
	default:
		return "utilization " + format.Percent(*p.Utilisation)
	}
}

// qualifyLostInstance adds what the load tests show of one instance fewer, since no prediction covers their objectives.
func (a *Answer) qualifyLostInstance(n int) {
	passing := a.loadTests.passing()
	needsLoadTest := len(a.req.SLOs) > 0 || n > a.fewestToTry
	oneFewerSeemsEnough := len(a.Variants) > 0 && a.Variants[0].Met
	fewerHavePassed := passing != nil && passing.count < n
	if !oneFewerSeemsEnough || !needsLoadTest || fewerHavePassed {
		return
	}

	variant := &a.Variants[0]
	variant.Met = false

	if tried := a.loadTests.withCount(n - 1); len(tried) > 0 {
		variant.Outcome = tried[0].describe(&a.req.Scenario)
	} else {
		variant.Outcome += "; no run has met the objectives with so few"
	}
}

// longestOutage returns the longest outage, up to high, that meets the objectives, in seconds. It tries the requested
// length first, and then bisects by geometric means.
func longestOutage(req *model.Scenario, high float64, predict func(outage float64) (servicemodel.Prediction, error)) (low float64, err error) {
	const precision = 0.02
	asked := req.Outage.Seconds()
	for next := asked; high > (1+precision)*max(1, low); next = math.Sqrt(max(1, low) * high) {
		p, err := predict(next)
		if err != nil {
			return 0, err
		}
		if servicemodel.Judge(req, &p).IsMet() && p.UnsimulatedLimit == "" {
			low = next
		} else {
			high = next
		}
	}

	// Round down, but not below the requested outage if that has passed.
	return max(servicemodel.RoundedDown(model.Seconds(low), model.Seconds(precision*low)).Seconds(), min(low, asked)), nil
}

// predictor returns the predictor for the workload's worst case, with the outage at the worst moment.
func predictor(m *servicemodel.Model, w *servicemodel.Workload) worstCasePredictor {
	return func(n int, speed, outage float64) (servicemodel.Prediction, error) {
		return servicemodel.PredictWorst(m, w.Scenario, w.WorstCaseEpisodes(m, speed*m.Curve.CapacityOf(n), outage))
	}
}

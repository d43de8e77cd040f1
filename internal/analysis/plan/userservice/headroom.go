package userservice

import (
	"math"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/result"
)

// This file says how far a recommendation is from missing an objective.

// badEndPredictor predicts the plan's scenario at the bad end of its range, for a given number of
// instances and an outage of a given length in seconds.
type badEndPredictor func(instances int, outage float64) (Prediction, error)

// addHeadroom adds the effect of losing one of n instances. If the plan is for an outage, and a run
// had one of that kind, it also adds the longest in which the objectives still hold.
func (a *Answer) addHeadroom(n int, predict badEndPredictor) error {
	if len(a.Misses) > 0 {
		return nil
	}
	if err := a.addLostInstance(n, predict); err != nil {
		return err
	}
	// The search goes up to the age objective or, without one, as far as the retries last.
	limit := a.req.AgeObjective()
	if r := a.chosenPrediction.Scenario.Retries; limit == 0 && r.Attempts < plan.MaxAttempts {
		limit = r.LongestSurvivedOutage().Seconds()
	}
	limit = min(limit, a.model.longestHeldOutage())
	showsOutage := func(t plan.Throughput) bool { return hadOutage(&a.req, t.Run) && !isPartlyShortened(t.Result) }
	wasRun := a.model.outage.run != nil || slices.ContainsFunc(a.model.runs, showsOutage)
	if a.req.Outage == 0 || !wasRun || limit <= a.req.Outage.Seconds() {
		return nil
	}
	longest, err := longestOutage(&a.req, min(limit, plan.Day.Seconds()), func(outage float64) (Prediction, error) { return predict(n, outage) })
	a.LongestOutageSeconds = &longest
	return err
}

func (a *Answer) addLostInstance(n int, predict badEndPredictor) error {
	variant := plan.Variant{Name: "one instance fewer", Outcome: "nothing is handled"}
	if n > 1 {
		p, err := predict(n-1, a.req.Outage.Seconds())
		if err != nil {
			return err
		}
		variant.Met = meetsObjectives(&a.req, &p)
		variant.Figures = p.Figures
		variant.Outcome = lostInstanceText(&p, variant.Met)
	}
	a.Variants = append(a.Variants, variant)
	return nil
}

func lostInstanceText(p *Prediction, met bool) string {
	var text string
	switch {
	case p.fallsBehind():
		return "the others do not keep up"
	case p.OldestAgeMaxSeconds != nil:
		text = "oldest age " + result.DurationText(*p.OldestAgeMaxSeconds)
	case p.DrainSeconds != nil:
		text = "drain time " + result.DurationText(*p.DrainSeconds)
	default:
		text = "utilization " + format.Percent(*p.Utilisation)
	}
	if met {
		return text
	}
	return text + ", which misses"
}

// longestOutage returns the longest outage, up to high, that meets the objectives, in seconds. It tries the requested
// length first, and then bisects by geometric means.
func longestOutage(req *plan.Request, high float64, predict func(outage float64) (Prediction, error)) (low float64, err error) {
	const precision = 0.02
	asked := req.Outage.Seconds()
	for next := asked; high > (1+precision)*max(1, low); next = math.Sqrt(max(1, low) * high) {
		p, err := predict(next)
		if err != nil {
			return 0, err
		}
		if meetsObjectives(req, &p) && p.unsimulatedLimit == "" {
			low = next
		} else {
			high = next
		}
	}
	// Round down, but not below the requested outage if that has passed.
	return max(roundedDown(seconds(low), seconds(precision*low)).Seconds(), min(low, asked)), nil
}

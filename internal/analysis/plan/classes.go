package plan

import (
	"math"
	"time"

	"spillway/internal/model"
	"spillway/internal/result"
)

// This file has the objectives of message classes, and their verification.

// Campaign is the backlog of one class.
type Campaign struct {
	Class    string `json:"class"`
	Messages int64  `json:"messages"`
}

// ClassesWithObjective returns the classes that an objective names, in that order.
func (p *Plan) ClassesWithObjective() (names []string) {
	for _, o := range p.Objectives {
		names = model.WithClassOf(names, o.Expression)
	}
	return names
}

// FitCampaign sets BacklogShare to the part of the campaigns that drains in a time, and makes the load outlast that part.
func (check *Check) FitCampaign(load *Load, length time.Duration) {
	longest := 0.0
	for _, figures := range check.Plan.Simulated.Classes {
		longest = max(longest, result.OrZero(figures.DrainSeconds))
	}
	if check.Request.Backlog == 0 { // only classes have one; otherwise SteadyLoad has chosen it, by the drain time of all
		check.BacklogShare = min(1, length.Seconds()/longest)
	}
	load.Warmup = 0
	load.Duration = max(load.Duration, model.Seconds(drainReserve*check.BacklogShare*longest).Round(time.Second))
}

// ScaleByModel stores the factors by which figures are smaller in the run than in production, because the run has only a
// part of a backlog, or a shorter outage that does not hit every class alike. predicted is the forecast of the run.
func (check *Check) ScaleByModel(predicted *result.Result) {
	hasPartOfBacklog := check.BacklogShare > 0 && check.BacklogShare < 1
	inFull := map[string]*float64{}
	for name, figures := range check.Plan.Simulated.Classes {
		inFull[result.ClassPath(name, model.OldestPath)] = figures.OldestAgeMaxSeconds
		inFull[result.ClassPath(name, model.P99Path)] = figures.SojournP99Seconds
		inFull[result.ClassPath(name, model.DrainPath)] = figures.DrainSeconds
	}

	inFull[model.OldestPath] = check.Plan.Simulated.OldestAgeMaxSeconds
	inFull[model.P99Path] = check.Plan.Simulated.SojournP99Seconds
	for i, t := range check.Request.SLOs {
		inFull[t.Path] = check.Plan.Objectives[i].Observed
	}

	check.factors = map[string]float64{}
	for path, value := range inFull {
		// A smaller difference, in seconds or messages, may be chance: a longer load has worse extremes.
		const minGrowth = 5
		isScaled := hasPartOfBacklog || (check.TimeScale < 1 && model.IsOfClass(path))
		part := result.OrZero(model.NumberAt(predicted, path))
		if full := result.OrZero(value); isScaled && part > 0 && full-part > math.Max(minGrowth, model.PredictionTolerance*full) {
			check.factors[path] = part / full
		}
	}
}

// classRows returns the figures to compare for each class that got a message in the run, without their values.
func classRows(r *result.Result) (rows []Comparison) {
	for _, name := range r.ClassNames() {
		for _, figure := range []string{model.OldestPath, model.P99Path, model.DrainPath} {
			if path := result.ClassPath(name, figure); model.NumberAt(r, path) != nil {
				rows = append(rows, Comparison{Name: result.NameOf(path), Path: path})
			}
		}
	}
	return rows
}

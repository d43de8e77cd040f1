package plan

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Outcome is a figure by which a plan is judged or described, before and after its changes.
type Outcome struct {
	profile.Threshold // only its Path is set if the figure has no limit

	IsMet         bool
	Before, After result.ThresholdOutcome // only their values count
	Measured      *float64                // by the verification run
}

// HasLimit reports whether an objective limits the figure, be it a stated or an implied one.
func (o *Outcome) HasLimit() bool { return o.Op != "" }

// IsWithinLimit reports whether Before or After meets the limit.
func (o *Outcome) IsWithinLimit(side result.ThresholdOutcome) bool {
	return o.HasLimit() && (side.OK || result.Judge(o.Threshold, result.Exactly(side.Observed)).OK)
}

// strain returns the factor by which the figure exceeds its limit, which is below 1 within the limit.
func (o *Outcome) strain() float64 {
	figure := cmp.Or(o.Measured, o.After.Observed)
	switch isLowerLimit := strings.HasPrefix(o.Op, ">"); {
	case figure == nil || *figure == o.Value:
		return 1
	case isLowerLimit:
		return o.Value / *figure
	default:
		return math.Abs(*figure / o.Value)
	}
}

// compareWorstFirst orders the misses by how far they miss, and then the others by how close they come.
func compareWorstFirst(a, b Outcome) int {
	switch {
	case a.IsMet == b.IsMet:
		return cmp.Compare(b.strain(), a.strain())
	case a.IsMet:
		return 1
	default:
		return -1
	}
}

// outcomesInOrder is the number of objectives up to which those that are met keep the user's order.
const outcomesInOrder = 3

// ObjectiveOutcomes returns an outcome for each objective, the worst first.
func (p *Plan) ObjectiveOutcomes() []Outcome {
	baseline := p.Baseline()
	outcomes := make([]Outcome, len(p.Objectives))
	for i, objective := range p.Objectives {
		limit, err := profile.ParseThreshold(objective.Expression)
		if err != nil { // only in a file that was edited
			limit.Path = objective.Expression
		}
		limit.Text = objective.Expression

		o := p.outcomeAt(limit.Path)
		o.Threshold = limit
		o.IsMet = objective.OK
		o.After = objective
		o.After.Observed = cmp.Or(objective.Observed, o.Measured) // that of a service may have no prediction
		if len(baseline.Objectives) == len(p.Objectives) {
			o.Before = baseline.Objectives[i]
		}
		outcomes[i] = o
	}

	if len(outcomes) > outcomesInOrder || len(p.Misses) > 0 {
		slices.SortStableFunc(outcomes, compareWorstFirst)
	}
	return outcomes
}

// Outcomes returns ObjectiveOutcomes, followed by the other figures that answer the question.
func (p *Plan) Outcomes() []Outcome {
	outcomes := p.ObjectiveOutcomes()
	for _, limit := range p.mainFigures() {
		o := p.outcomeAt(limit.Path)
		o.Threshold = limit

		isListed := slices.ContainsFunc(outcomes, func(other Outcome) bool { return other.Path == o.Path })
		isOfAllClasses := !o.HasLimit() && o.Path != model.ParkedPath && len(p.ClassesWithObjective()) > 0 // it would hide the class that matters
		if o.After.Observed == nil || isListed || isOfAllClasses {
			continue
		}

		isWithinLimit := o.HasLimit() && result.Judge(limit, result.Exactly(cmp.Or(o.Measured, o.After.Observed))).OK
		o.IsMet = p.Met || (p.Undecided == "" && isWithinLimit)
		outcomes = append(outcomes, o)
	}
	return outcomes
}

// mainFigures returns the figures that a question is about, with the limits that it implies.
func (p *Plan) mainFigures() []profile.Threshold {
	age := profile.Threshold{Path: model.OldestPath}
	drain := profile.Threshold{Path: model.DrainPath}
	if within := p.Asked.WithinSeconds; within > 0 {
		drain = profile.Threshold{Path: model.DrainPath, Op: "<=", Value: within}
	}

	var figures []profile.Threshold
	switch {
	case p.Asked.Backlog > 0:
		figures = append(figures, drain)
	case p.Asked.OutageSeconds > 0:
		figures = append(figures, age, drain, profile.Threshold{Path: model.StormPath})
	case p.IsForFleet() || p.HasVaryingTraffic():
		figures = append(figures, age)
	default:
		figures = append(figures, profile.Threshold{Path: model.P99Path})
	}

	eitherParks := result.OrZero(p.Current().Simulated.Parked) > 0 || result.OrZero(p.Simulated.Parked) > 0
	if p.Asked.OutageSeconds > 0 || eitherParks {
		figures = append(figures, p.impliedLimitOnParked())
	}
	return figures
}

// impliedLimitOnParked has no operator if an objective replaces it, or if the plan parks messages that can never succeed.
func (p *Plan) impliedLimitOnParked() profile.Threshold {
	isStated := slices.ContainsFunc(p.Objectives, func(o result.ThresholdOutcome) bool { return strings.Contains(o.Expression, model.ParkedPath) })
	if isStated || (len(p.Misses) == 0 && result.OrZero(p.Simulated.Parked) > 0) {
		return profile.Threshold{Path: model.ParkedPath}
	}
	return profile.Threshold{Path: model.ParkedPath, Op: "=="}
}

func (p *Plan) outcomeAt(path string) Outcome {
	o := Outcome{
		Before: result.ThresholdOutcome{Expression: path, Observed: p.Current().Simulated.At(path)},
		After:  result.ThresholdOutcome{Expression: path, Observed: p.Simulated.At(path)},
	}
	if v := p.Verification; v != nil && !p.IsForFleet() { // the run of a fleet has a smaller scenario
		if i := slices.IndexFunc(v.Rows, func(row Comparison) bool { return row.Path == path }); i >= 0 {
			o.Measured = v.Rows[i].Measured
		}
	}
	return o
}

// WorstClasses returns up to n of the classes that an objective names, the worst first.
func (p *Plan) WorstClasses(n int) (names []string) {
	for _, o := range p.ObjectiveOutcomes() {
		names = model.WithClassOf(names, o.Path)
	}
	return names[:min(n, len(names))]
}

// OtherMisses returns the misses that Plan.Objectives does not already show. Those of a verification have measured values.
func (p *Plan) OtherMisses() []string {
	shown := missedTexts(p.Objectives, "expected")
	return slices.DeleteFunc(slices.Clone(p.Misses), func(miss string) bool { return slices.Contains(shown, miss) })
}

// NoteMissedThresholds records the thresholds among some outcomes whose values are known and miss them.
func (p *Plan) NoteMissedThresholds(outcomes []result.ThresholdOutcome) {
	p.MissedThresholds = slices.DeleteFunc(outcomes, func(o result.ThresholdOutcome) bool { return !o.IsMissed() || o.Text() == "" })
}

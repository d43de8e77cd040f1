package builtin

import (
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
)

// This file says what would happen with a little less than the plan recommends, or with a breaker.

// variant is the chosen settings with one change.
type variant struct {
	name  string
	model *workermodel.Model
}

// maxItemVariants is the most items of topology.queues that get a variant each, since each costs a simulation of all.
const maxItemVariants = 4

// addVariants simulates the plan with one worker fewer, with a breaker, and, if there are several
// brokers, with one fewer.
func addVariants(pl *planner) error {
	if onlyAsksDrainTime := pl.req.Backlog > 0 && pl.req.Within == 0; !pl.plan.Met || onlyAsksDrainTime {
		return nil
	}

	m := pl.planned
	variants := smallerSizes(pl)
	if connections := m.Profile.Workers.Connections; pl.chosen.Connections > 0 && connections > 1 {
		d := pl.chosen.Design
		d.Connections = connections - 1
		variants = append(variants, variant{"with one connection fewer in each worker", pl.configure(d, pl.chosen.Sizes).Model})
	}
	if workermodel.OutageUsesTiers(m) && !pl.IsFixed(anyItem, model.BreakerKey) {
		d := pl.chosen.Design
		d.AddsBreaker = true
		variants = append(variants, variant{"with " + model.BreakerKey + "=true", pl.configure(d, pl.chosen.Sizes).Model})
	}
	// The other brokers take over the load. That needs a constant rate to raise, and a known limit to judge it by.
	if m.Stacks > 1 && !workermodel.TrafficVaries(&m.Scenario) && m.Calibration.HasMeasuredCeiling() {
		variants = append(variants, variant{"with one broker fewer", m.AtRate(pl.req.Rate, m.Stacks-1)})
	}

	var err error
	pl.plan.Variants, err = model.Map(variants, judgeVariant)
	return err
}

// smallerSizes returns for each item the variant with one worker, or one handler, fewer.
func smallerSizes(pl *planner) (variants []variant) {
	for item, size := range pl.chosen.Sizes {
		name := "with one worker fewer"
		lowest := pl.minWorkers()
		if slices.Contains(pl.chosen.SizedByConcurrency, item) {
			name = "with one handler fewer"
			lowest = 1
		}
		if size <= lowest || len(pl.chosen.Sizes) > maxItemVariants {
			continue
		}

		if workermodel.HasQueues(pl.original) {
			name += " for " + pl.original.Topology.Queues[item].Name
		}
		sizes := slices.Clone(pl.chosen.Sizes)
		sizes[item]--
		variants = append(variants, variant{name, pl.configure(pl.chosen.Design, sizes).Model})
	}
	return variants
}

// judgeVariant says what a variant meets, at the measured speed and with the margin.
func judgeVariant(of variant) (plan.Variant, error) {
	v, err := workermodel.Brief(of.model)
	if err != nil {
		return plan.Variant{}, err
	}
	if !v.IsMet() {
		return plan.Variant{Name: of.name, Figures: v.Figures, Outcome: plan.MissText(&v.Misses[0])}, nil
	}

	outcome := "every objective is met"
	slow, _, err := workermodel.Judge(of.model, model.Pessimistic)
	if err == nil && !slow.IsMet() {
		outcome += " at the measured speed, but if " + format.Percent(of.model.Margin) + " slower, " + plan.MissText(&slow.Misses[0])
	}
	return plan.Variant{Name: of.name, Met: true, Figures: v.Figures, Outcome: outcome}, err
}

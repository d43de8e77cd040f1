package builtin

import (
	"cmp"
	"fmt"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
)

// This file says what would happen with a little less than the plan recommends, or with a breaker.

// addVariants simulates the plan with one worker fewer, with a breaker, and, if there are several
// brokers, with one fewer.
func (pl *planner) addVariants() {
	if onlyAsksDrainTime := pl.req.Backlog > 0 && pl.req.Within == 0; !pl.plan.Met || onlyAsksDrainTime {
		return
	}

	m := pl.model
	chosen := pl.chosen.candidate
	for i, size := range chosen.sizes {
		pl.addSmallerSize(i, size-1)
	}

	if m.outageUsesTiers() && !pl.isFixed(anyItem, breakerKey) {
		d := chosen.design
		d.addsBreaker = true
		pl.addVariant("with "+breakerKey+"=true", pl.configure(d, chosen.sizes), pl.search.judge)
	}

	// The other brokers take over the load. That needs a constant rate to raise, and a known limit to judge it by.
	if m.stacks > 1 && !trafficVaries(&pl.req) && m.calibration.hasMeasuredCeiling() {
		j := newJudge() // the search's judge has cached these settings under the other load
		pl.addVariant("with one broker fewer", pl.chosenAt(pl.req.Rate, m.stacks-1), j)
		pl.search.judge.err = cmp.Or(pl.search.judge.err, j.err)
	}
}

// maxItemVariants is the most items of topology.queues that get a variant each, since each costs a simulation of all.
const maxItemVariants = 4

// addSmallerSize adds a variant with one worker, or one handler, fewer in an item.
func (pl *planner) addSmallerSize(item, size int) {
	chosen := pl.chosen.candidate
	name := "with one worker fewer"
	lowest := pl.minWorkers()
	if slices.Contains(chosen.design.sizedByConcurrency, item) {
		name = "with one handler fewer"
		lowest = 1
	}
	if size < lowest || len(chosen.sizes) > maxItemVariants {
		return
	}

	if hasQueues(pl.original) {
		name += " for " + pl.original.Topology.Queues[item].Name
	}
	sizes := slices.Clone(chosen.sizes)
	sizes[item] = size
	pl.addVariant(name, pl.configure(chosen.design, sizes), pl.search.judge)
}

// addVariant says what other settings meet, at the measured speed and with the margin.
func (pl *planner) addVariant(name string, c *candidate, j *judge) {
	f, err := simulateFor(c.model, asMeasured)
	if err != nil {
		pl.search.judge.err = err
		return
	}

	misses := findMisses(c.model, f)
	variant := plan.Variant{Name: name, Met: len(misses) == 0, Figures: c.simulatedFigures(f), Outcome: "every objective is met"}
	if !variant.Met {
		variant.Outcome = misses[0].text
	} else if slow := j.judge(c, withMargin); !slow.isMet() {
		variant.Outcome += fmt.Sprintf(" at the measured speed, but if %s slower, %s", format.Percent(c.calibration.safetyMargin()), slow.misses[0].text)
	}
	pl.plan.Variants = append(pl.plan.Variants, variant)
}

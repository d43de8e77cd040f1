package builtin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/result"
)

// This file makes a plan undecided if its runs do not prove it.

// addDoubts gives the gravest doubt of any scenario as the reason why the plan is undecided.
func (pl *planner) addDoubts(doubts []model.Doubt) {
	if !pl.plan.Met || len(doubts) == 0 {
		return
	}
	gravest := slices.MinFunc(doubts, func(a, b model.Doubt) int { return cmp.Compare(a.Kind, b.Kind) })
	pl.plan.MarkUndecided(doubtText(pl.calibration, &gravest))
	pl.plan.NoRunDecides = gravest.Kind == model.RareClass

	if gravest.Kind == model.UntestedRate {
		pl.plan.UntestedRate = slices.MaxFunc(doubts, func(a, b model.Doubt) int { return cmp.Compare(a.Needed, b.Needed) }).Needed
	}
}

// findDoubts returns what the runs do not vouch for, in each scenario.
func (pl *planner) findDoubts() (doubts []model.Doubt, err error) {
	if !pl.isMet() {
		return nil, nil
	}

	for i := range pl.scenarios {
		m := pl.settings.in(i)
		f := pl.forecast
		if i > 0 {
			if f, err = workermodel.SimulateFor(m, model.Typical); err != nil {
				return nil, err
			}
		}

		own, err := workermodel.Untested(m, f)
		if err != nil {
			return nil, err
		}
		doubts = append(doubts, own...)
	}
	return doubts, nil
}

func doubtText(c *workermodel.Calibration, d *model.Doubt) string {
	switch d.Kind {
	case model.RareClass:
		return "even the simulation has only " + result.Plural(int(d.Seen), "message") + " of " + d.Names[0] + ", too few to judge " + d.Names[1]
	case model.IgnoredSettings:
		return plan.IgnoredText(d.Names)
	case model.UntriedClasses:
		return "no run had the classes " + strings.Join(d.Names, ", ")
	case model.UntriedQueues:
		return "the plan has " + format.Count(d.Needed) + " queues, and no run had more than " + format.Count(d.Seen)
	case model.FewPriorities:
		return "the plan assumes strict priorities, which a quorum queue of RabbitMQ " + d.Names[0] + " does not have"
	default:
		fastest := slices.MaxFunc(c.Throughputs, func(a, b model.Throughput) int { return cmp.Compare(a.Rate, b.Rate) })
		return fmt.Sprintf("the plan needs more than %s from one broker and database, the highest rate that any run reached (%s)",
			format.Rate(d.Seen), plan.BottleneckText(fastest.Result.Bottleneck))
	}
}

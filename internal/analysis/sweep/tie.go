package sweep

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/stats"
	"spillway/internal/profile"
)

// Tie is a final (the paired comparison of the two finalists) that found no difference.
type Tie struct {
	Cheaper int    `json:"cheaper"` // index of the recommended cell
	Because string `json:"because"` // why that cell counts as cheaper
}

// resource is a key for which a lower value saves resources.
type resource struct{ key, saves string }

// resourceKeys returns the keys that decide which setting is cheaper, the most expensive first.
func resourceKeys() []resource {
	return []resource{
		{"service.count", "fewer processes"},
		{"workers.processes", "fewer processes"},
		{"workers.count", "fewer workers"},
		{"workers.scale.most", "fewer workers"},
		{"workers.pool_size", "fewer database connections"},
		{"inbox.batch.lanes", "fewer database connections"},
		{"workers.concurrency", "fewer handlers"},
		{"load.publishers", "fewer broker connections"},
		{"workers.prefetch", "fewer unacked messages to hold, and to redeliver after a crash"},
		{"load.confirm_window", "fewer unconfirmed messages to hold"},
		{"workers.ack_batch", "fewer messages to redeliver after a crash"},
		{"inbox.batch.size", "smaller transactions"},
	}
}

// cheaperCell returns the cheaper of two cells under the same conditions, and the reason. The first
// difference decides: in one of resourceKeys, in a measured cost, or in the number of retry tiers.
// Otherwise the earlier cell wins, without a reason.
func (r *Report) cheaperCell(a, b int) Tie {
	for _, by := range []func(a, b *Row) (order int, why string){r.byResource, r.byMeasuredCost, r.byTiers} {
		switch order, why := by(&r.Rows[a], &r.Rows[b]); {
		case order < 0:
			return Tie{a, why}
		case order > 0:
			return Tie{b, why}
		}
	}
	return Tie{min(a, b), ""}
}

func (r *Report) byResource(a, b *Row) (order int, why string) {
	for _, res := range resourceKeys() {
		x, errA := strconv.ParseFloat(r.axisValue(a, res.key), 64)
		y, errB := strconv.ParseFloat(r.axisValue(b, res.key), 64)
		if errA != nil || errB != nil || x == y || res.key == "workers.pool_size" && min(x, y) == 0 { // a pool size of 0 means one connection per handler
			continue
		}
		return cmp.Compare(x, y), fmt.Sprintf("a lower %s means %s", res.key, res.saves)
	}
	return 0, ""
}

func (r *Report) byMeasuredCost(a, b *Row) (order int, why string) {
	for k, o := range r.Objectives {
		x := a.Regrets[k]
		y := b.Regrets[k]
		if o.cost && !o.WithinTolerance(max(x, y)/min(x, y)) {
			return cmp.Compare(x, y), "it measured lower in " + o.Name
		}
	}
	return 0, ""
}

func (r *Report) byTiers(a, b *Row) (order int, why string) {
	tiers := func(row *Row) int {
		return len(strings.FieldsFunc(r.axisValue(row, keyTiers), func(c rune) bool { return strings.ContainsRune("[], ", c) }))
	}
	return cmp.Compare(tiers(a), tiers(b)), "fewer retry tiers mean fewer queues"
}

// axisValue returns a cell's value of a key, or "" if the key is not varied.
func (r *Report) axisValue(row *Row, key string) string {
	if i := slices.IndexFunc(r.Axes, func(a profile.Axis) bool { return a.Key == key }); i >= 0 {
		return r.Axes[i].Values[row.Cell[i]]
	}
	return ""
}

// pickChallenger returns the option that meets the best one, options[0], in the final. That is the
// cheapest option within tolerance of the best, if it is cheaper than the best, because among many
// equal settings the second best is merely another lucky one. Otherwise it is the second best.
func (r *Report) pickChallenger(options []option) option {
	best := options[0]
	cheapest := 0
	for i, o := range options {
		if i == 0 || !r.isTied(best, o) {
			continue
		}
		if tie := r.cheaperCell(options[cheapest].rows[0], o.rows[0]); tie.Cheaper == o.rows[0] && tie.Because != "" {
			cheapest = i
		}
	}
	return options[max(cheapest, 1)]
}

// isTied reports whether o is within tolerance of best in every objective.
func (r *Report) isTied(best, o option) bool {
	for k, objective := range r.Objectives {
		if !objective.WithinTolerance(o.regrets[k] / best.regrets[k]) {
			return false
		}
	}
	return true
}

// maxTieTolerances is how far the cheaper finalist may be behind in a tie, in multiples of
// Objective.Tolerance. A larger gap that is not significant shows that the runs were too noisy to
// tell.
const maxTieTolerances = 2

// findTie returns the tie for a final without a winner, or nil if the final is too inconclusive to
// count as one.
func (r *Report) findTie(c *compare.Comparison, final *Final) *Tie {
	// Unless the finalists are shown to be equivalent, a tie needs enough pairs that a difference
	// could have been significant.
	tooFewPairs := final.Pairs < compare.MinMeanPairs || !final.equivalent && final.Pairs < stats.MinPairs(1)
	if final.Verdict != compare.Undecided || final.Broken || len(final.Missed) > 0 || tooFewPairs {
		return nil
	}
	tie := r.cheaperCell(r.Choice.Best, *r.Choice.RunnerUp)
	for _, row := range c.Rows {
		o := r.Objectives[r.objectiveIndex(row.Metric)]
		// behind is how far the cheaper finalist trails the other. The ratio is the runner-up's
		// value divided by the best's, so it has the right sign if the best is cheaper and higher
		// is better, or if the runner-up is cheaper and lower is better.
		behind := o.inTolerances(row.Ratio.Mid)
		if o.Metric().HigherIsBetter() != (tie.Cheaper == r.Choice.Best) {
			behind = -behind
		}
		if row.NoData != "" || behind > maxTieTolerances {
			return nil
		}
	}
	return &tie
}

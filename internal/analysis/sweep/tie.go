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
	"spillway/internal/result"
)

// Tie is a final (the paired comparison of the two finalists) that found no difference.
type Tie struct {
	Winner  int    `json:"cheaper"` // index of the recommended cell
	Because string `json:"because"` // why that cell counts as cheaper
	// LacksHeadroom means that the recommended cell is the more expensive one, because the other has
	// not shown enough capacity.
	LacksHeadroom bool `json:"lacks_headroom,omitempty"`
}

// resource is a key for which a lower value saves resources.
type resource struct{ key, saves string }

const prefetchSaves = "fewer unacked messages to hold, and to redeliver after a crash"

// resourceKeys returns the keys that decide which setting is cheaper, the most expensive first.
func resourceKeys() []resource {
	return []resource{
		{"service.count", "fewer processes"},
		{"workers.processes", "fewer processes"},
		{"workers.count", "fewer workers"},
		{"workers.scale.most", "fewer workers"},
		{"workers.connections", "fewer database connections"},
		{"workers.pool_size", "fewer database connections"},
		{"inbox.batch.lanes", "fewer database connections"},
		{"workers.concurrency", "fewer handlers"},
		{"load.publishers", "fewer broker connections"},
		{"workers.prefetch", prefetchSaves},
		{"workers.poll.size", prefetchSaves},
		{"load.confirm_window", "fewer unconfirmed messages to hold"},
		{"workers.ack_batch", "fewer messages to redeliver after a crash"},
		{"inbox.batch.size", "smaller transactions"},
	}
}

// cheaperCell returns the cheaper of two cells under the same conditions, and the reason. The first
// difference decides: in one of resourceKeys, in the prefetch of a user's service, in a measured
// cost, or in the number of retry tiers. Otherwise the earlier cell wins, without a reason.
func (g grid) cheaperCell(a, b int) Tie {
	for _, by := range []func(a, b *Row) (order int, why string){g.byResource, byServicePrefetch, g.objectives.byMeasuredCost, g.byTiers} {
		switch order, why := by(&g.rows[a], &g.rows[b]); {
		case order < 0:
			return Tie{Winner: a, Because: why}
		case order > 0:
			return Tie{Winner: b, Because: why}
		}
	}
	return Tie{Winner: min(a, b)}
}

func (g grid) byResource(a, b *Row) (order int, why string) {
	for _, res := range resourceKeys() {
		x, errA := strconv.ParseFloat(g.axisValue(a, res.key), 64)
		y, errB := strconv.ParseFloat(g.axisValue(b, res.key), 64)
		areNumbers := errA == nil && errB == nil // false for a key that is not varied
		isPool := res.key == profile.PoolSizeKey || res.key == profile.ConnectionsKey
		isAutomatic := isPool && min(x, y) == 0 // 0 is no small pool, but a connection per handler
		if !areNumbers || x == y || isAutomatic {
			continue
		}
		return cmp.Compare(x, y), fmt.Sprintf("a lower %s means %s", res.key, res.saves)
	}
	return 0, ""
}

// byServicePrefetch compares the observed prefetch of a user's service, since no axis is known to be the one that
// sets it. A prefetch of 0 is unknown or unlimited, and decides nothing.
func byServicePrefetch(a, b *Row) (order int, why string) {
	if a.servicePrefetch == 0 || b.servicePrefetch == 0 {
		return 0, ""
	}
	return cmp.Compare(a.servicePrefetch, b.servicePrefetch), "a lower prefetch means " + prefetchSaves
}

func servicePrefetchOf(runs []*result.Result) int {
	if len(runs) == 0 || runs[0].Service == nil {
		return 0
	}
	queue := profile.Recorded(runs[0].Profile).Service.Queue
	for _, c := range runs[0].Service.Consumers {
		if c.Queue == queue && !c.AutoAck {
			return c.Prefetch
		}
	}
	return 0
}

func (l ObjectiveList) byMeasuredCost(a, b *Row) (order int, why string) {
	for k, o := range l {
		x := a.Regrets[k]
		y := b.Regrets[k]
		if o.cost && !o.WithinTolerance(max(x, y)/min(x, y)) {
			return cmp.Compare(x, y), "it measured lower in " + o.Title()
		}
	}
	return 0, ""
}

func (g grid) byTiers(a, b *Row) (order int, why string) {
	tiers := func(row *Row) int { // 2 for "[1s, 5s]"
		return len(strings.FieldsFunc(g.axisValue(row, keyTiers), func(c rune) bool { return strings.ContainsRune("[], ", c) }))
	}
	return cmp.Compare(tiers(a), tiers(b)), "fewer retry tiers mean fewer queues"
}

// axisValue returns a cell's value of a key, or "" if the key is not varied or is unused.
func (g grid) axisValue(row *Row, key string) string {
	if i := slices.IndexFunc(g.axes, func(a profile.Axis) bool { return a.Key == key }); i >= 0 && !slices.Contains(row.Unused, key) {
		return g.axes[i].Values[row.Cell[i]]
	}
	return ""
}

// pickRunnerUp returns the option that meets the best one in the final. That is the
// cheapest option within tolerance of the best, if it is cheaper than the best, because among many
// equal settings the second best is merely another lucky one. Otherwise it is the second best, others[0].
func (g grid) pickRunnerUp(best option, others []option) option {
	runnerUp := others[0]
	cheapest := best
	for _, o := range others {
		if !g.objectives.isTied(best, o) {
			continue
		}
		tie := g.cheaperCell(cheapest.rows[0], o.rows[0])
		isOnlyListedFirst := tie.Because == ""
		if tie.Winner == o.rows[0] && !isOnlyListedFirst {
			cheapest = o
			runnerUp = o
		}
	}
	return runnerUp
}

// isTied reports whether o is within tolerance of best in every objective.
func (l ObjectiveList) isTied(best, o option) bool {
	for k, objective := range l {
		if !objective.WithinTolerance(o.regrets[k] / best.regrets[k]) {
			return false
		}
	}
	return true
}

// maxTieTolerances is how far the winner of a tie may be behind, in multiples of
// Objective.Tolerance. A larger gap that is not significant shows that the runs were too noisy to
// tell.
const maxTieTolerances = 2

// foundNoDifference reports whether a final without a winner was conclusive enough for a tie.
func (f *Final) foundNoDifference() bool {
	// Unless the finalists are shown to be equivalent, a tie needs enough pairs that a difference
	// could have been significant.
	mayHideDifference := !f.equivalent && f.Pairs < stats.MinPairs(1)
	tooFewPairs := f.Pairs < compare.MinMeanPairs || mayHideDifference
	bothPassed := !f.Broken && len(f.Missed) == 0
	return f.Verdict == compare.Undecided && bothPassed && !tooFewPairs
}

// breakTie picks the winner of a tie, normally the cheaper finalist. If the finalists differ in prefetch or concurrency
// and the cheaper one lacks headroom, the other wins. It returns nil if that other one has even less capacity.
func (r *Report) breakTie() *Tie {
	choice := r.Choice
	tie := r.grid().cheaperCell(choice.Best, *choice.RunnerUp)
	cheaper := r.CapacityOf(tie.Winner)
	other := choice.OtherFinalist(tie.Winner)
	switch {
	case !r.finalistsDifferInCapacity() || cheaper.Headroom() >= MinHeadroom:
		return &tie
	case r.CapacityOf(other).isClearlyBelow(cheaper):
		return nil
	default:
		return &Tie{Winner: other, LacksHeadroom: true}
	}
}

// BothLackHeadroom reports whether a final has no winner, and both finalists are known to have too
// little capacity.
func (r *Report) BothLackHeadroom() bool {
	if r.Choice == nil || r.Choice.Final == nil || r.Choice.Final.Tie != nil {
		return false
	}
	mayBeEnough := func(c Capacity) bool { return c.PerSecond == nil || c.AtLeast || c.Headroom() >= MinHeadroom }
	return len(r.Choice.Capacities) == 2 && !slices.ContainsFunc(r.Choice.Capacities, mayBeEnough)
}

// OtherFinalist returns the rival of a finalist.
func (c *Choice) OtherFinalist(cell int) int {
	if cell == c.Best {
		return *c.RunnerUp
	}
	return c.Best
}

// findTie returns the tie for a final that found no difference, or nil if its winner measured too
// far behind.
func (r *Report) findTie(c *compare.Comparison) *Tie {
	tie := r.breakTie()
	if tie == nil {
		return nil
	}
	for _, row := range c.Rows {
		o := r.Objectives[r.Objectives.indexOf(row.Metric)]
		runnerUpLead := o.inTolerances(row.Ratio.Mid) // the ratio is the runner-up's value divided by the best's
		if !o.Metric().HigherIsBetter() {
			runnerUpLead = -runnerUpLead
		}
		loserLead := runnerUpLead
		if tie.Winner != r.Choice.Best {
			loserLead = -runnerUpLead
		}
		if row.NoData != "" || loserLead > maxTieTolerances {
			return nil
		}
	}
	return tie
}

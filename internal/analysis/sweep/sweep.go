// Package sweep runs combinations of settings, called cells, and recommends one. It enumerates the
// cells, orders the runs, estimates their duration and ranks the results. Series drives the sweep.
// It performs runs through a callback, so that simulations exercise the same code as real runs.
// A Report holds the results, a grid ranks its cells, and an Answer puts it into words.
//
// An axis is a profile key with the values to try. It is either a setting, which the user can
// choose, or a condition, such as the load, which a setting must cope with (see IsCondition).
//
// A weighted sum of the objectives ranks the settings. The Pareto front usually has several
// members, so the table only marks it. A setting is ranked by its worst condition, because an
// average would hide a setting that starves at one network delay. The best of many cells is partly
// the luckiest, so it runs again in a final against a runner-up, with new seeds.
//
// Terms:
//   - An objective is a metric that cells are compared by. Its tolerance is how much it varies from run to run. Ratios
//     are counted in tolerances, on a log scale: with a tolerance of 3 %, a ratio of 1.06 is about 2, and 0.97 is -1.
//   - A Row holds the results of the cell with the same index. A cell is eligible if it may be recommended.
//   - A run is valid if it is Measured, even if it failed. It is noisy if other work on the machine affected it.
//   - A cell's regret in an objective is the factor by which it is worse than the best cell under
//     the same conditions, as in decision theory. The best has 1; twice its latency gives 2.
//   - An option is one combination of settings, with its cell for each condition. Its penalty is
//     the weighted sum of its worst regrets, and the lowest penalty ranks first.
//   - The Choice holds the two finalists and the result of their final. The Decision says whether
//     that is enough for a recommendation.
//   - A cell gave up if one of its runs lost or parked a valid message.
//   - A key acted if the event that it governs happened in a run, such as a retry for a delay. Otherwise it is idle.
//   - An adjusted key is not varied, but follows one that is, as workers.ack_batch is lowered to fit the prefetch.
//   - A setting's headroom is its capacity as a multiple of the load.
//
// Invariants:
//   - A cell that has no valid run, broke a guarantee or failed the profile's checks is never
//     recommended, and is always listed with the reason.
//   - Neither is a cell that lost or parked a valid message in any run. Its setting ranks last.
//   - One noisy run rules out no cell, unless it lost a message or broke a guarantee. The cell runs
//     again, and two runs that pass outvote it. This is the only exception to the rules above.
//   - A difference that is not significant is a tie or undecided, never a win.
//   - No value is recommended for a key that did not act.
//   - A lower prefetch or concurrency wins a tie only with measured headroom.
//
// A new objective goes into objective.go. features.go has the keys that a sweep refuses, and
// acted.go those that it may find idle.
package sweep

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"spillway/internal/profile"
)

// MaxCells limits a sweep to about a day of 90-second runs.
const MaxCells = 1000

var (
	// ErrTooMany is returned for more than MaxCells.
	ErrTooMany = fmt.Errorf("more than %d combinations; vary fewer values, or test a subset with --sample N", MaxCells)
	// ErrTooFew is returned for a sample in which some value would never occur.
	ErrTooFew = errors.New("are too few")
)

// Cell is one combination: for each axis (a profile key that is varied), the index of its value.
type Cell []int

// Cells returns every combination. If sample is above 0, it returns only that many settings, each
// under every condition. The same seed gives the same sample.
func Cells(axes []profile.Axis, sample int, seed uint64) ([]Cell, error) {
	settingAxes, conditionAxes := splitAxes(axes)
	if len(settingAxes) == 0 { // with only conditions, the sample is drawn from those
		settingAxes = conditionAxes
		conditionAxes = nil
	}
	var settings []Cell
	var err error
	settingCount := countCombinations(axes, settingAxes)
	conditionCount := countCombinations(axes, conditionAxes)
	switch {
	case sample > 0 && sample < settingCount && sample*conditionCount <= MaxCells:
		settings, err = latinHypercube(axes, settingAxes, sample, seed)
	case settingCount*conditionCount <= MaxCells:
		settings = expandGrid(axes, settingAxes, make(Cell, len(axes)))
	default:
		err = ErrTooMany
	}
	if err != nil {
		return nil, err
	}
	var cells []Cell
	for _, setting := range settings {
		cells = append(cells, expandGrid(axes, conditionAxes, setting)...)
	}
	slices.SortFunc(cells, slices.Compare[Cell])
	return cells, nil
}

// splitAxes returns the indices of the setting axes and of the condition axes.
func splitAxes(axes []profile.Axis) (settingAxes, conditionAxes []int) {
	for i, a := range axes {
		if IsCondition(a) {
			conditionAxes = append(conditionAxes, i)
		} else {
			settingAxes = append(settingAxes, i)
		}
	}
	return settingAxes, conditionAxes
}

// countCombinations returns the number of combinations of the axes at axisIndices, capped at
// MaxCells+1.
func countCombinations(axes []profile.Axis, axisIndices []int) int {
	n := 1
	for _, axis := range axisIndices {
		n = min(n*len(axes[axis].Values), MaxCells+1)
	}
	return n
}

// expandGrid returns copies of base with every combination of values on the axes at axisIndices.
func expandGrid(axes []profile.Axis, axisIndices []int, base Cell) []Cell {
	cells := []Cell{base}
	for _, axis := range axisIndices {
		var more []Cell
		for _, c := range cells {
			for v := range axes[axis].Values {
				next := slices.Clone(c)
				next[axis] = v
				more = append(more, next)
			}
		}
		cells = more
	}
	return cells
}

// Name formats a cell as settings, such as "workers.prefetch=8 workers.count=2".
func (c Cell) Name(axes []profile.Axis) string {
	everyAxis := func(profile.Axis) bool { return true }
	return strings.Join(c.assignments(profile.RedactedAxes(axes), everyAxis), " ")
}

// assignments returns "key=value" for each selected axis.
func (c Cell) assignments(axes []profile.Axis, selected func(profile.Axis) bool) (words []string) {
	for i, v := range c {
		if selected(axes[i]) {
			words = append(words, axes[i].Key+"="+axes[i].Values[v])
		}
	}
	return words
}

// Sets returns the overrides that turn a profile into this cell. Validation errors name the whole
// cell, since the combination may be at fault.
func (c Cell) Sets(axes []profile.Axis) []profile.Set {
	sets := make([]profile.Set, len(c))
	origin := "cell " + c.Name(axes)
	for i, v := range c {
		sets[i] = profile.Set{Path: axes[i].Key, Value: axes[i].Values[v], Origin: origin}
	}
	return sets
}

// Step is one run of a sweep.
type Step struct {
	Cell  int // index of the cell
	Round int // 1-based
}

// Order returns the runs in rounds. Each round has every cell once, in random order, so that drift
// in the machine's speed is spread over all cells, and a sweep that stops early has covered as many
// as possible.
func Order(cells, rounds int, seed uint64) []Step {
	source := rand.New(rand.NewPCG(seed, 0))
	var steps []Step
	for round := 1; round <= rounds; round++ {
		for _, cell := range source.Perm(cells) {
			steps = append(steps, Step{cell, round})
		}
	}
	return steps
}

// latinHypercube returns n distinct cells in which the values of each given axis occur equally
// often, give or take one. This is a Latin hypercube (McKay, Beckman and Conover 1979) over
// discrete values. The full grid must have more than n cells.
func latinHypercube(axes []profile.Axis, axisIndices []int, n int, seed uint64) ([]Cell, error) {
	source := rand.New(rand.NewPCG(seed, 1))
	cells := make([]Cell, n)
	for i := range cells {
		cells[i] = make(Cell, len(axes))
	}
	for _, axis := range axisIndices {
		values := len(axes[axis].Values)
		if n < values {
			return nil, fmt.Errorf("--sample: %d combinations %w to try each of the %d values of %s; want %d or more",
				n, ErrTooFew, values, axes[axis].Key, values)
		}
		first := source.IntN(values) // randomises which values get the extra occurrence
		for i, place := range source.Perm(n) {
			cells[place][axis] = (first + i) % values
		}
	}
	makeDistinct(cells, axisIndices, source)
	return cells, nil
}

// maxSwaps limits the search for distinct cells. A sample of nearly the whole grid needs a few
// hundred.
const maxSwaps = 100_000

// makeDistinct removes duplicates by swapping single values between cells, which preserves each value's
// frequency. A swap that adds duplicates is undone.
func makeDistinct(cells []Cell, axisIndices []int, source *rand.Rand) {
	counts := cellCounts{}
	for _, c := range cells {
		counts[c.Key()]++
	}
	for swaps := 0; len(counts) < len(cells) && swaps < maxSwaps; {
		a := cells[source.IntN(len(cells))]
		b := cells[source.IntN(len(cells))]
		axis := axisIndices[source.IntN(len(axisIndices))]
		if counts[a.Key()] == 1 {
			continue
		}
		swaps++
		before := len(counts)
		counts.swapAxisValues(a, b, axis)
		if len(counts) < before {
			counts.swapAxisValues(a, b, axis)
		}
	}
}

// Key returns a map key for the cell. A byte per axis suffices, since a list in a profile has at
// most 100 items.
func (c Cell) Key() string {
	key := make([]byte, len(c))
	for i, v := range c {
		key[i] = byte(v)
	}
	return string(key)
}

// cellCounts counts the cells of each key.
type cellCounts map[string]int

func (c cellCounts) swapAxisValues(a, b Cell, axis int) {
	for _, cell := range []Cell{a, b} {
		c[cell.Key()]--
		if c[cell.Key()] == 0 {
			delete(c, cell.Key())
		}
	}
	a[axis], b[axis] = b[axis], a[axis]
	c[a.Key()]++
	c[b.Key()]++
}

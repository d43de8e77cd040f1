// Package sweep tries settings against each other: it says which combinations there are and in which order to run them, how long that
// takes, what their runs say, and which one to take. Series is the loop. It makes its runs through a function, so that
// simulations test the same code as real runs.
//
// One weighted sum orders the settings. Those that no other beats are several, and so no answer: the table only marks them.
// Circumstances count by the worst case, because an average would hide that a setting starves at one distance. The best of
// many cells is partly the luckiest, so the best and one challenger run again with seeds that had no part in choosing them.
//
// Invariants: a cell whose runs cannot be trusted, broke a guarantee, or missed what the profile asks for is never recommended, and always
// listed with the reason; a difference that chance could explain is a tie or undecided, and never a win.
package sweep

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"spillway/internal/profile"
)

// MaxCells bounds a sweep: a day of runs of a minute and a half.
const MaxCells = 1000

var (
	// ErrTooMany is returned for more than MaxCells.
	ErrTooMany = fmt.Errorf("more than %d combinations; vary less, or take a part of them with --sample N", MaxCells)
	// ErrTooFew is returned for a sample in which some value would never occur.
	ErrTooFew = errors.New("are too few")
)

// Cell is one combination: for each axis the index of its value.
type Cell []int

// Cells returns every combination, or with a sample above 0 only so many settings of what can be chosen, each under every circumstance.
// The same seed gives the same sample.
func Cells(axes []profile.Axis, sample int, seed uint64) ([]Cell, error) {
	choice, circumstances := divide(axes)
	if len(choice) == 0 {
		choice, circumstances = circumstances, nil
	}
	var settings []Cell
	var err error
	switch n, times := size(axes, choice), size(axes, circumstances); {
	case sample > 0 && sample < n && sample*times <= MaxCells:
		settings, err = latin(axes, choice, sample, seed)
	case n*times <= MaxCells:
		settings = grid(axes, choice, make(Cell, len(axes)))
	default:
		err = ErrTooMany
	}
	if err != nil {
		return nil, err
	}
	var cells []Cell
	for _, setting := range settings {
		cells = append(cells, grid(axes, circumstances, setting)...)
	}
	slices.SortFunc(cells, slices.Compare[Cell])
	return cells, nil
}

// divide returns the indices of the axes that can be chosen, and of the circumstances.
func divide(axes []profile.Axis) (choice, circumstances []int) {
	for i, a := range axes {
		if IsGiven(a) {
			circumstances = append(circumstances, i)
		} else {
			choice = append(choice, i)
		}
	}
	return choice, circumstances
}

// size returns how many combinations some axes have; above MaxCells it counts no further.
func size(axes []profile.Axis, over []int) int {
	n := 1
	for _, axis := range over {
		n = min(n*len(axes[axis].Values), MaxCells+1)
	}
	return n
}

// grid returns a cell with every combination of some axes in the place of its own.
func grid(axes []profile.Axis, over []int, from Cell) []Cell {
	cells := []Cell{from}
	for _, axis := range over {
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

// Name says the values of a cell as they would be set: "workers.prefetch=8 workers.count=2".
func (c Cell) Name(axes []profile.Axis) string {
	words, axes := make([]string, len(c)), profile.RedactedAxes(axes)
	for i, v := range c {
		words[i] = axes[i].Key + "=" + axes[i].Values[v]
	}
	return strings.Join(words, " ")
}

// Sets returns the settings that make a cell of a profile. Problems name the whole cell: it is the combination that may be wrong.
func (c Cell) Sets(axes []profile.Axis) []profile.Set {
	sets, words := make([]profile.Set, len(c)), "cell "+c.Name(axes)
	for i, v := range c {
		sets[i] = profile.Set{Path: axes[i].Key, Value: axes[i].Values[v], Words: words}
	}
	return sets
}

// Step is one run of a sweep.
type Step struct {
	Cell  int // index
	Round int // from 1
}

// Order returns the runs of so many cells in rounds. Each round has every cell once, in an order of its own, so that a machine that
// changes its mood does not do so for some cells alone, and a sweep that ends early has tried as many as it could.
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

// latin returns n different cells in which the values of each of some axes occur equally often, give or take one: a Latin hypercube
// (McKay, Beckman and Conover 1979) over values in place of intervals. The grid has more than n.
func latin(axes []profile.Axis, over []int, n int, seed uint64) ([]Cell, error) {
	source := rand.New(rand.NewPCG(seed, 1))
	cells := make([]Cell, n)
	for i := range cells {
		cells[i] = make(Cell, len(axes))
	}
	for _, axis := range over {
		values := len(axes[axis].Values)
		if n < values {
			return nil, fmt.Errorf("--sample: %d combinations %w to try each of the %d values of %s; want %d or more", n, ErrTooFew, values, axes[axis].Key, values)
		}
		first := source.IntN(values) // some values occur once more than others, and not always the first ones
		for i, place := range source.Perm(n) {
			cells[place][axis] = (first + i) % values
		}
	}
	separate(cells, over, source)
	return cells, nil
}

// maxSwaps bounds the search for different cells. Samples of nearly the whole grid need some hundreds.
const maxSwaps = 100_000

// separate makes cells that are the same differ, by swaps of one value with another cell, which leave the number of each value as it
// is. A swap that makes things worse is taken back.
func separate(cells []Cell, over []int, source *rand.Rand) {
	there := valueCounts{}
	for _, c := range cells {
		there[c.key()]++
	}
	for swaps := 0; len(there) < len(cells) && swaps < maxSwaps; {
		a, b, axis := cells[source.IntN(len(cells))], cells[source.IntN(len(cells))], over[source.IntN(len(over))]
		if there[a.key()] == 1 {
			continue
		}
		swaps++
		before := len(there)
		there.swap(a, b, axis)
		if len(there) < before {
			there.swap(a, b, axis)
		}
	}
}

// key is the same for the same cells. A list of a profile has at most 100 items.
func (c Cell) key() string {
	key := make([]byte, len(c))
	for i, v := range c {
		key[i] = byte(v)
	}
	return string(key)
}

// valueCounts counts the cells of each key.
type valueCounts map[string]int

func (c valueCounts) swap(a, b Cell, axis int) {
	for _, cell := range []Cell{a, b} {
		if c[cell.key()]--; c[cell.key()] == 0 {
			delete(c, cell.key())
		}
	}
	a[axis], b[axis] = b[axis], a[axis]
	c[a.key()]++
	c[b.key()]++
}

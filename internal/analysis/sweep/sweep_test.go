package sweep

import (
	"errors"
	"slices"
	"testing"
	"time"

	"spillway/internal/profile"
)

// axes returns axes with the given numbers of values.
func axes(sizes ...int) []profile.Axis {
	out := make([]profile.Axis, len(sizes))
	for i, n := range sizes {
		out[i].Key = "workers." + string(rune('a'+i))
		for v := range n {
			out[i].Values = append(out[i].Values, string(rune('0'+v)))
		}
	}
	return out
}

func TestAGridHasEveryCombinationOnce(t *testing.T) {
	t.Parallel()
	grid, err := Cells(axes(2, 3), 0, 1)
	if want := []Cell{{0, 0}, {0, 1}, {0, 2}, {1, 0}, {1, 1}, {1, 2}}; err != nil || !slices.EqualFunc(grid, want, slices.Equal[Cell]) {
		t.Errorf("%v, %v; want %v", grid, err, want)
	}
	if got, want := grid[5].Name(axes(2, 3)), "workers.a=1 workers.b=2"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if _, err := Cells(axes(60, 60, 60, 60, 60, 60, 60, 60, 60, 60, 60, 60, 60), 0, 1); !errors.Is(err, ErrTooMany) {
		t.Errorf("60^13 cells: %v", err)
	}
}

func TestEachRoundHasEveryCellInAnOrderOfItsOwn(t *testing.T) {
	t.Parallel()
	steps := Order(8, 2, 1)
	rounds := [][]int{nil, nil}
	for i, s := range steps {
		if s.Round != i/8+1 {
			t.Errorf("step %d is of round %d", i, s.Round)
		}
		rounds[i/8] = append(rounds[i/8], s.Cell)
	}
	if slices.Equal(rounds[0], rounds[1]) || slices.IsSorted(rounds[0]) {
		t.Errorf("the orders are %v", rounds)
	}
	for _, cells := range rounds {
		if slices.Sort(cells); !slices.Equal(cells, []int{0, 1, 2, 3, 4, 5, 6, 7}) {
			t.Errorf("a round has the cells %v", cells)
		}
	}
	if !slices.Equal(steps, Order(8, 2, 1)) || slices.Equal(steps, Order(8, 2, 2)) {
		t.Error("the order does not follow from the seed")
	}
}

func TestASampleHasDifferentCellsAndEachValueEquallyOften(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		sizes []int
		n     int
	}{{[]int{4, 4}, 4}, {[]int{4, 4}, 15}, {[]int{5, 3}, 7}, {[]int{2, 2, 2}, 7}, {[]int{10, 10, 10}, 30}, {[]int{20, 15}, 290}} {
		for seed := range uint64(5) {
			cells, err := Cells(axes(row.sizes...), row.n, seed)
			if different := slices.CompactFunc(slices.Clone(cells), slices.Equal[Cell]); err != nil || len(different) != row.n {
				t.Errorf("%v, seed %d: %d different cells and %v, want %d", row.sizes, seed, len(different), err, row.n)
				continue
			}
			for axis, size := range row.sizes {
				count := make([]int, size)
				for _, c := range cells {
					count[c[axis]]++
				}
				if slices.Max(count)-slices.Min(count) > 1 {
					t.Errorf("%v, seed %d: the values of axis %d occur %v times", row.sizes, seed, axis, count)
				}
			}
		}
	}
}

func TestASampleTriesEachSettingUnderEveryCircumstance(t *testing.T) {
	t.Parallel()
	all := axes(3, 2, 3)
	all[1].Key = "network.broker_delay"
	cells, err := Cells(all, 3, 1)
	if err != nil || len(cells) != 6 {
		t.Fatalf("%v, %v; want 3 settings under 2 circumstances", cells, err)
	}
	settings := map[[2]int]int{}
	for _, c := range cells {
		settings[[2]int{c[0], c[2]}]++
	}
	for setting, conditions := range settings {
		if conditions != 2 {
			t.Errorf("the setting %v is tried under %d circumstances", setting, conditions)
		}
	}
}

func TestASampleOfTheWholeGridIsTheGridAndOneThatMissesValuesIsRefused(t *testing.T) {
	t.Parallel()
	if cells, err := Cells(axes(3, 2), 9, 1); err != nil || len(cells) != 6 {
		t.Errorf("%v, %v; want all 6", cells, err)
	}
	if _, err := Cells(axes(3, 4), 3, 1); !errors.Is(err, ErrTooFew) {
		t.Errorf("3 cells for 4 values: %v", err)
	}
}

// paceOf returns the pace of cells with 10 s of load each.
func paceOf(cells int) *Pace {
	profiles := make([]*profile.Profile, cells)
	for i := range profiles {
		profiles[i] = &profile.Profile{Load: profile.Load{Warmup: 2 * time.Second, Duration: 8 * time.Second}}
	}
	return NewPace(profiles)
}

func TestThePaceLearnsFromRuns(t *testing.T) {
	t.Parallel()
	p := paceOf(3)
	if got := p.Estimate(0); got != 10*time.Second+defaultOverhead {
		t.Errorf("before any run: %v", got)
	}
	p.Add(0, 12*time.Second)
	p.Add(1, 40*time.Second)
	if own, other := p.Estimate(1), p.Estimate(2); own != 40*time.Second || other != 12*time.Second {
		t.Errorf("the slow cell takes %v and one that was not tried %v, want 40s and 12s", own, other)
	}
	if got := p.Left([]Step{{0, 2}, {1, 2}}, 1); got != (12+40+24)*time.Second {
		t.Errorf("left: %v", got)
	}
}

func TestABudgetKeepsTimeForTheFinalAndForWhatMayBeSlow(t *testing.T) {
	t.Parallel()
	p := paceOf(3)
	p.Add(0, 12*time.Second)
	p.Add(1, 40*time.Second)
	for _, row := range []struct {
		name          string
		cell          int
		spent, budget time.Duration
		want          bool
	}{
		{"no budget", 1, time.Hour, 0, true},
		{"room for the run and the final of 24 s", 0, 64 * time.Second, 100 * time.Second, true},
		{"no room for the final", 0, 65 * time.Second, 100 * time.Second, false},
		{"a cell that was not tried may take as long as the slowest", 2, 50 * time.Second, 100 * time.Second, false},
		{"the final gets at most half of the budget", 0, 0, 25 * time.Second, true},
	} {
		if got := p.Fits(Step{row.cell, 1}, row.spent, row.budget, 1); got != row.want {
			t.Errorf("%s: %v", row.name, got)
		}
	}
}

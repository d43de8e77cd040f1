package settings_test

import (
	"math"
	"slices"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/loadgen/publish"
)

func countClasses(classOf func(int64) int, from, until int64) []int64 {
	counts := make([]int64, 3)
	for seq := from; seq < until; seq++ {
		counts[classOf(seq)]++
	}
	return counts
}

func TestClassOf_backlogsAreExactAndInOrder(t *testing.T) {
	t.Parallel()
	l := &profile.Load{Backlog: 1000, Classes: []profile.Class{{Share: 1}, {Share: 0, Backlog: 30}, {Share: 3, Backlog: 20}}}
	classOf := settings.ClassOf(l, 7)
	for _, c := range []struct {
		from, until int64
		want        []int64
	}{{0, 1000, []int64{250, 0, 750}}, {1000, 1030, []int64{0, 30, 0}}, {1030, 1050, []int64{0, 0, 20}}} {
		if got := countClasses(classOf, c.from, c.until); !slices.Equal(got, c.want) {
			t.Errorf("from %d until %d: %v, want %v", c.from, c.until, got, c.want)
		}
	}
	if first := countClasses(classOf, 0, 100)[0]; first < 22 || first > 28 {
		t.Errorf("%d of the first 100 have the first class, want an even mix", first)
	}
	if later := countClasses(classOf, 1050, 101_050); later[1] != 0 || math.Abs(float64(later[0])-25_000) > 500 {
		t.Errorf("later messages: %v", later)
	}
}

func TestClassOf_eventsOfAnOrderAgree(t *testing.T) {
	t.Parallel()
	l := &profile.Load{Backlog: 100, Aggregates: profile.Aggregates{Versions: 3, Open: 7}, Classes: []profile.Class{{Share: 1}, {Share: 1}, {Share: 1}}}
	classOf := settings.ClassOf(l, 7)
	factory := publish.Factory{Versions: 3, Open: 7}
	byOrder := map[int64]int{}
	for seq := range int64(3000) {
		order, _ := factory.Event(seq)
		if earlier, found := byOrder[order]; found && earlier != classOf(seq) {
			t.Fatalf("order %d has the classes %d and %d", order, earlier, classOf(seq))
		}
		byOrder[order] = classOf(seq)
	}
	if counts := countClasses(classOf, 0, 3000); slices.Min(counts) < 850 {
		t.Errorf("counts %v", counts)
	}
}

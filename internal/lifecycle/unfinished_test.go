package lifecycle

import (
	"slices"
	"testing"
	"time"
)

// eachDue calls record with the due times of 10 msg/s for 4 s.
func eachDue(record func(i int, due time.Duration)) {
	for i := range 40 {
		record(i, time.Duration(i)*100*time.Millisecond)
	}
}

var eachSecond = []time.Duration{time.Second, 2 * time.Second, 3 * time.Second, 4 * time.Second}

func TestUnfinished(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		record  func(h *History, i int, due time.Duration)
		inOrder bool
		want    []float64
	}{
		"slow handlers": {func(h *History, _ int, due time.Duration) { h.Attempted(due, due+3*time.Second) }, false, []float64{0, 0, 0, 0}},
		"half the rate": {func(h *History, _ int, due time.Duration) { h.Attempted(due, 2*due) }, false, []float64{5, 10, 15, 20}},
		"never started": {func(h *History, _ int, due time.Duration) { h.Unattempted(due) }, false, []float64{10, 20, 30, 40}},
		"none finished": {func(h *History, _ int, due time.Duration) { h.Traceless(due, due) }, false, []float64{9, 19, 29, 39}},
		"every other ignored": {func(h *History, i int, due time.Duration) {
			if i%2 == 0 {
				h.Traceless(due, due)
			} else {
				h.Attempted(due, due)
			}
		}, false, []float64{0, 0, 0, 0}},
		"a backlog that the run cut off": {func(h *History, i int, due time.Duration) {
			if i < 5 {
				h.Attempted(due, 10*due)
			} else {
				h.Traceless(due, due)
			}
		}, false, []float64{9, 18, 27, 36}},
		"every other late, perhaps as a retry": {func(h *History, i int, due time.Duration) {
			h.Attempted(due, due+time.Duration(1-i%2)*time.Minute)
		}, true, []float64{0, 0, 0, 0}},
	} {
		h := NewHistory()
		eachDue(func(i int, due time.Duration) { row.record(h, i, due) })
		if got, _ := h.Unfinished(eachSecond, row.inOrder); !slices.Equal(got, row.want) {
			t.Errorf("%s: %v, want %v", name, got, row.want)
		}
	}
}

func TestUnfinished_tellsAnIgnoredClassFromAStarvedOne(t *testing.T) {
	t.Parallel()
	for _, inOrder := range []bool{false, true} {
		h := NewHistory().WithClasses(3)
		eachDue(func(_ int, due time.Duration) {
			h.Attempted(due, due)
			h.ByClass[0].Attempted(due, due)
			h.ByClass[1].Traceless(due, due)
			h.ByClass[2].Unattempted(due)
		})

		total, byClass := h.Unfinished(eachSecond, inOrder)
		if want := []float64{10, 20, 30, 40}; !slices.Equal(total, want) || !slices.Equal(byClass[2], want) {
			t.Errorf("in order %t: %v, by class %v; want only the last to grow", inOrder, total, byClass)
		}
	}
}

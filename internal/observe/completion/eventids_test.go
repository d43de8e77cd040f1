package completion

import (
	"maps"
	"testing"
)

func TestEventIDs_countsDistinctEvents(t *testing.T) {
	t.Parallel()
	e := newEventIDs()
	for _, told := range []struct {
		seq   int64
		event string
	}{{5, "a"}, {5, "a"}, {0, "a"}, {0, "b"}, {0, ""}, {0, "b"}, {0, "c"}, {2, ""}, {2, ""}, {2, "a"}, {3, ""}} {
		e.add(told.seq, told.event)
	}
	got := map[int64]int64{}
	for seq := range int64(7) {
		if n := e.count(seq); n > 0 {
			got[seq] = int64(n)
		}
	}
	if want := map[int64]int64{0: 3, 2: 1, 3: 1, 5: 1}; !maps.Equal(got, want) {
		t.Errorf("effects %v, want %v", got, want)
	}
}

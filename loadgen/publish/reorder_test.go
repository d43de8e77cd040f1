package publish

import (
	"slices"
	"testing"
)

func TestReorderSwapsTheLastTwoVersions(t *testing.T) {
	t.Parallel()
	f := Factory{Versions: 3, Open: 2, Reorder: true}
	var got [][2]int64
	for seq := range int64(7) {
		order, version := f.Event(seq)
		got = append(got, [2]int64{order, version})
	}
	if want := [][2]int64{{0, 1}, {1, 1}, {0, 3}, {1, 3}, {0, 2}, {1, 2}, {2, 1}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

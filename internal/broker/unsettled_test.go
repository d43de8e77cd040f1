package broker_test

import (
	"slices"
	"testing"

	"spillway/internal/broker"
)

func TestUnsettled_singleAndMultiple(t *testing.T) {
	t.Parallel()
	var u broker.Unsettled[string]
	for i, m := range []string{"a", "b", "c", "d", "e"} {
		if tag := u.Add(m); tag != uint64(i+1) {
			t.Errorf("%s has tag %d", m, tag)
		}
	}
	for _, step := range []struct {
		tag      uint64
		multiple bool
		want     []string
	}{
		{2, false, []string{"b"}},
		{2, false, nil},
		{0, true, nil},
		{9, false, nil},
		{3, true, []string{"a", "c"}},
		{^uint64(0), true, []string{"d", "e"}},
		{^uint64(0), true, nil},
	} {
		if got := u.Take(step.tag, step.multiple); !slices.Equal(got, step.want) {
			t.Errorf("tag %d, multiple %v: %v, want %v", step.tag, step.multiple, got, step.want)
		}
	}
	if tag := u.Add("f"); tag != 6 || u.Len() != 1 || !slices.Equal(slices.Collect(u.All()), []string{"f"}) {
		t.Errorf("after all were settled the next has tag %d, and %d are open", tag, u.Len())
	}
}

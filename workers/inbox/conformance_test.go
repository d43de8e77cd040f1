package inbox

import (
	"errors"
	"testing"

	"spillway/internal/event"
	"spillway/internal/testutil/must"
)

func TestNewKnowsItsStrategies(t *testing.T) {
	t.Parallel()
	for name := range strategies {
		got, err := New(name, nil, BatchOptions{Size: 7})
		if err != nil || got == nil {
			t.Errorf("New(%q) = %v, %v", name, got, err)
		}
		if err := Close(t.Context(), got); err != nil {
			t.Errorf("close %q: %v", name, err)
		}
	}
	if _, err := New("hope", nil, BatchOptions{}); !errors.Is(err, errUnknownStrategy) {
		t.Errorf("error is %v, want ErrUnknownStrategy", err)
	}
}

func TestNoneAppliesNothingAndNeedsNoPool(t *testing.T) {
	t.Parallel()
	box := must.Get(New(StrategyNone, nil, BatchOptions{}))(t)
	for range 2 { // the second is not a duplicate: nothing was claimed
		if got, err := box.Apply(t.Context(), Claim{MessageID: "no uuid", Refuse: true}); got != event.Applied || err != nil {
			t.Errorf("Apply answered %v, %v; want applied", got, err)
		}
	}
	must.Do(t, Close(t.Context(), box))
}

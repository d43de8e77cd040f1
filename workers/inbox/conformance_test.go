package inbox_test

import (
	"errors"
	"testing"

	"spillway/internal/event"
	"spillway/internal/testutil/must"
	"spillway/workers/inbox"
)

func TestNewKnowsItsStrategies(t *testing.T) {
	t.Parallel()
	for name := range strategies {
		got, err := inbox.New(name, nil, inbox.BatchOptions{Size: 7})
		if err != nil || got == nil {
			t.Errorf("New(%q) = %v, %v", name, got, err)
		}
		if err := inbox.Close(t.Context(), got); err != nil {
			t.Errorf("close %q: %v", name, err)
		}
	}
	if _, err := inbox.New("hope", nil, inbox.BatchOptions{}); !errors.Is(err, inbox.ErrUnknownStrategy) {
		t.Errorf("error is %v, want ErrUnknownStrategy", err)
	}
}

func TestNoneAppliesNothingAndNeedsNoPool(t *testing.T) {
	t.Parallel()
	box := must.Get(inbox.New(inbox.StrategyNone, nil, inbox.BatchOptions{}))(t)
	for range 2 { // the second is not a duplicate: nothing was claimed
		if got, err := box.Apply(t.Context(), inbox.Claim{MessageID: "no uuid", Refuse: true}); got != event.Applied || err != nil {
			t.Errorf("Apply answered %v, %v; want applied", got, err)
		}
	}
	must.Do(t, inbox.Close(t.Context(), box))
}

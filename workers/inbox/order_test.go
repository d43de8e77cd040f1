package inbox_test

import (
	"errors"
	"testing"

	"spillway/workers/inbox"
)

func TestOrderIsRefusedWhereItIsNotWatched(t *testing.T) {
	t.Parallel()
	for _, name := range []string{inbox.StrategyStatement, inbox.StrategyNone} {
		if _, err := inbox.New(name, nil, inbox.BatchOptions{Order: inbox.NewestOnly}); !errors.Is(err, inbox.ErrOrderUnsupported) {
			t.Errorf("%s gave %v, want ErrOrderUnsupported", name, err)
		}
	}
}

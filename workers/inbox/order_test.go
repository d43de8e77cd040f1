package inbox

import (
	"errors"
	"testing"
)

func TestOrderIsRefusedWhereItIsNotWatched(t *testing.T) {
	t.Parallel()
	for _, name := range []string{StrategyStatement, StrategyNone} {
		if _, err := New(name, nil, BatchOptions{Order: NewestOnly}); !errors.Is(err, errOrderUnsupported) {
			t.Errorf("%s gave %v, want ErrOrderUnsupported", name, err)
		}
	}
}

package stack

import (
	"context"
	"errors"
	"testing"
)

func TestWatchAlone(t *testing.T) {
	t.Parallel()
	pids := map[string]int{RabbitMQ: 7}
	for name, row := range map[string]struct {
		readings [2]Occupancy
		want     error
	}{
		"alone":                  {[2]Occupancy{{pids, 1, 4}, {pids, 1, 4}}, nil},
		"a run was there before": {[2]Occupancy{{pids, 2, 2}, {pids, 1, 2}}, errShared},
		"a run came and went":    {[2]Occupancy{{pids, 1, 1}, {pids, 1, 2}}, errShared},
		"containers":             {want: errInContainers},
	} {
		n := 0
		watch := WatchAlone(func(context.Context) (Occupancy, error) { return row.readings[n], nil })
		_, _ = watch(t.Context())
		n++
		if got, err := watch(t.Context()); !errors.Is(err, row.want) || (err == nil && got[RabbitMQ] != 7) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

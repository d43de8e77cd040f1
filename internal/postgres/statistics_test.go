package postgres_test

import (
	"testing"

	"spillway/internal/postgres"
)

func TestStatistics_Since(t *testing.T) {
	t.Parallel()
	before := postgres.Statistics{WALBytes: 100, Commits: 50, DeadTuples: 9}
	for name, c := range map[string]struct{ now, want postgres.Statistics }{
		"counters that went on are subtracted": {
			postgres.Statistics{WALBytes: 175, Commits: 60, DeadTuples: 4},
			postgres.Statistics{WALBytes: 75, Commits: 10, DeadTuples: 4},
		},
		"a counter that a crash reset counts from zero": {
			postgres.Statistics{WALBytes: 100, Commits: 3},
			postgres.Statistics{WALBytes: 0, Commits: 3},
		},
	} {
		if got := c.now.Since(before); got != c.want {
			t.Errorf("%s: since = %+v, want %+v", name, got, c.want)
		}
	}
}

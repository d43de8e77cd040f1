package sweep_test

import (
	"strings"
	"testing"

	"spillway/internal/analysis/sweep"
	"spillway/internal/analysis/sweep/sweeptest"
	"spillway/internal/report/doctest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestSweep_leftMessagesMakeNoCellFaster(t *testing.T) {
	t.Parallel()
	leaves := func() *result.Result {
		r := sweeptest.Measured(500, 5, 1)
		r.Unhandled = &result.Unhandled{Unfinished: 90, Latency: map[string]result.Bounds{"p99": {AtLeast: new(12.0)}}}
		return r
	}
	for name, leavesIn := range map[string]string{"every run": "", "the final only": "final"} {
		s, _ := sweeptest.SeriesOf(t, prefetch, func(job sweep.Job) *result.Result {
			if job.Cell == 0 && strings.Contains(job.Dir, leavesIn) {
				return leaves()
			}
			return sweeptest.Measured([]float64{500, 500, 100}[job.Cell], []float64{5, 15000, 15000}[job.Cell], 1)
		})

		r := must.Get(s.Go(t.Context()))(t)
		if screen := doctest.Screen(t, r); !r.IsRecommended(1) || !strings.Contains(screen, "over 12.0 s") || strings.Contains(screen, "5.00 ms") {
			t.Errorf("cell 1 leaves messages in %s:\n%s", name, screen)
		}
	}
}

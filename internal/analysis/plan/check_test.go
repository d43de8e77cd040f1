package plan

import (
	"testing"

	"spillway/internal/model"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// The figures are those of a run, in which 1 of 450 messages failed permanently.
func TestWronglyParked_sparesThePoisonOfABatch(t *testing.T) {
	t.Parallel()
	p := must.Get(model.WithSets(model.DefaultProfile(), []string{"workers.batch.size=50", "workers.fail.permanent=0.005"}))(t)
	check := &Check{Plan: &Plan{}, Profile: p}
	for _, row := range []struct{ exhausted, permanent, want int64 }{{1, 0, 0}, {3, 0, 2}, {2, 1, 2}} {
		r := &result.Result{Batches: &result.Batches{}}
		r.Run.Seed = 1
		r.Messages.Offered = 450
		r.Messages.Parked = row.exhausted + row.permanent
		r.Messages.ParkedByReason = map[string]int64{"attempts-exhausted": row.exhausted, "forbidden-transition": row.permanent}
		if got := check.wronglyParked(r); got != row.want {
			t.Errorf("%+v: %d are wrongly parked", row, got)
		}
	}
}

package drill

import (
	"context"
	"testing"

	"spillway/internal/broker/admin"
	"spillway/internal/result"
	"spillway/internal/validate/trial"
)

func TestOutputsOf_needsEveryEffectOfSteadyLoad(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		messages result.Messages
		topics   int
	}{
		"all took effect":   {result.Messages{Offered: 2, Applied: 2}, 1},
		"one is missing":    {result.Messages{Offered: 2, Applied: 1}, 0},
		"one had no effect": {result.Messages{Offered: 2, Applied: 2, WithoutEffect: new(int64(1))}, 0},
	} {
		s := &Suite{results: map[string]*result.Result{trial.SteadyLoad: {Messages: row.messages}}}
		admin.LearnOutputs(t.Context(), "run", s.outputsOf(&ServiceDrill{Name: trial.SteadyLoad}), func(_ context.Context, strays *admin.Strays) error {
			strays.AddRecord("status", true, &admin.Record{})
			return nil
		})
		if got := s.outputsOf(&ServiceDrill{Name: trial.DatabaseOutage}).Steady; len(got) != row.topics {
			t.Errorf("%s: %d output topics, want %d", name, len(got), row.topics)
		}
	}
}

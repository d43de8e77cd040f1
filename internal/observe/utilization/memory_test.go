package utilization

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/broker"
	"spillway/internal/result"
)

func TestBrokerMemory_awaitsAReadingThatOutlastsTheLoad(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const load = 3 * time.Second
		m := NewBrokerMemory(func(ctx context.Context) int64 {
			if !broker.Wait(ctx, 2*time.Second) {
				return 0
			}
			return 70e6
		}, load)
		m.Measure(t.Context(), 0)
		time.Sleep(load)
		m.Finish(t.Context())

		res := &result.Result{Utilization: &result.Utilization{}}
		m.Report(nil, res, nil)
		if got := result.OrZero(res.Utilization.BrokerMemoryPeakBytes); got != 70e6 {
			t.Errorf("peak of %v bytes, want 70 MB", got)
		}
	})
}

package injector

import (
	"context"
	"testing"
	"time"

	"spillway/internal/fault"
	"spillway/internal/run/lifecycle"
	"spillway/internal/testutil/must"
)

func TestWhileHeld_countsNothingAroundTheFault(t *testing.T) {
	t.Parallel()
	var packets int64
	healthy := func(context.Context) error { packets += 100; return nil }
	h := &fault.HeldFault{Ping: healthy, Hold: func(context.Context) (func(context.Context) error, error) { packets += 10; return healthy, nil }}
	count := func() int64 { return packets }
	held, injected := whileHeld(h, count), fromInjection(h, count)
	must.Do(t, h.Inject(t.Context()))
	packets++
	must.Do(t, h.Heal(t.Context()))
	if held() != 1 || injected() != 11 {
		t.Errorf("%d while it was held, and %d from its injection", held(), injected())
	}
}

func TestResponseGaps_period(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for name, row := range map[string]struct {
		responses []time.Duration
		now, want time.Duration
	}{
		"steady":       {[]time.Duration{900 * ms, 1100 * ms, 1300 * ms}, 1400 * ms, 100 * ms},
		"batches":      {[]time.Duration{1000 * ms, 1001 * ms, 6001 * ms}, 6100 * ms, 5000 * ms},
		"single burst": {[]time.Duration{3000 * ms, 3001 * ms}, 3100 * ms, 6000 * ms},
		"none":         {nil, 1000 * ms, 2000 * ms},
	} {
		var g responseGaps
		for _, at := range row.responses {
			g.observe(lifecycle.LeadTime + at)
		}
		if got := g.period(lifecycle.LeadTime + row.now); got != row.want {
			t.Errorf("%s: %v, want %v", name, got, row.want)
		}
	}
}

package injector

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/event"
	"spillway/internal/fault"
	"spillway/internal/lifecycle"
	"spillway/internal/profile"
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

// restartingService has crashed at the start of a fault, and is back at work after 7 s.
type restartingService struct{ Service }

func (restartingService) Restarting(since time.Time) bool { return time.Since(since) < 7*time.Second }

func TestProlong_outageOutlastsRestart(t *testing.T) {
	t.Parallel()
	for kind, want := range map[string]time.Duration{profile.FaultPostgresStop: 7500 * time.Millisecond, profile.FaultBrokerFreeze: 3 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			entries := []fault.Entry{{For: 3 * time.Second, Fault: &fault.HeldFault{
				Name: kind, Counters: func() []fault.Evidence { return nil },
				Hold: func(context.Context) (func(context.Context) error, error) { return nil, nil }, //nolint:nilnil // nothing to release
			}}}
			(&Runner{service: restartingService{}}).prolong(entries)
			timeline := fault.NewTimeline(event.NewClock(), time.Minute, entries, func(string, bool, time.Duration) {})
			timeline.Run(t.Context())
			if w := timeline.Windows()[0]; w.End-w.Start != want || w.Missed {
				t.Errorf("%s: %+v, want it to last %v", kind, w, want)
			}
		})
	}
}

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
			timeline := fault.NewTimeline(event.NewClock(), time.Minute, entries, func(string, string, bool, time.Duration) {})
			timeline.Run(t.Context())
			if w := timeline.Windows()[0]; w.End-w.Start != want || w.Missed {
				t.Errorf("%s: %+v, want it to last %v", kind, w, want)
			}
		})
	}
}

// The machine stalls the consumers for the first 5 s, and a fault's window has 3 s.
func TestAwaitEffects_faultOutlastsAStall(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		kind        string
		stall, want time.Duration
	}{
		{profile.FaultWorkersFail, 0, 3 * time.Second},
		{profile.FaultWorkersFail, 5 * time.Second, 5500 * time.Millisecond},
		{profile.FaultRowLock, 5 * time.Second, 3 * time.Second}, // it is counted at its end
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			entries := []fault.Entry{{For: 3 * time.Second, Fault: &fault.HeldFault{
				Name: row.kind,
				Counters: func() []fault.Evidence {
					const earlier = 7 // from a fault before this one
					return []fault.Evidence{{Value: earlier + max(0, (time.Since(began)+time.Millisecond-row.stall).Seconds())}}
				},
				Hold: func(context.Context) (func(context.Context) error, error) { return nil, nil }, //nolint:nilnil // nothing to release
			}}}
			awaitEffects(entries)
			timeline := fault.NewTimeline(event.NewClock(), time.Minute, entries, func(string, string, bool, time.Duration) {})
			timeline.Run(t.Context())
			if w := timeline.Windows()[0]; w.End-w.Start != row.want || !w.HadEffect() {
				t.Errorf("%s after a stall of %v: %+v, want an effect after %v", row.kind, row.stall, w, row.want)
			}
		})
	}
}

// scriptedRelay is a producer whose overtaken commits the relay may have met.
type scriptedRelay struct {
	Producer
	overtaken int64
	met       bool
}

func (r scriptedRelay) Overtaken() int64         { return r.overtaken }
func (r scriptedRelay) RelayMetSlowCommit() bool { return r.met }

// A commit can be overtaken after the fault's last poll. If the relay has not met it, it proves nothing.
func TestDelayOrders_countsOnlyWhatTheRelayMet(t *testing.T) {
	t.Parallel()
	for relay, proves := range map[scriptedRelay]bool{{overtaken: 1, met: true}: true, {overtaken: 1}: false, {}: true} {
		r := &Runner{Config: Config{Producer: relay, Database: struct{ Database }{}}}
		if delayed := r.delayOrders(profile.Fault{Kind: profile.FaultCommitDelay}).Evidence()[0]; delayed.Informative == proves {
			t.Errorf("%+v: %+v", relay, delayed)
		}
	}
}

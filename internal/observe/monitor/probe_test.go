package monitor

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/observe/ledger"
	"spillway/internal/result"
	"spillway/internal/testutil/leaktest"
	"spillway/internal/validate"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

const (
	ms  = time.Millisecond
	sec = time.Second
)

// recordingListener records the probe's samples.
type recordingListener struct {
	mu     sync.Mutex
	views  []time.Duration
	depths []depths
}

func (l *recordingListener) ObserveView(v ledger.View) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.views = append(l.views, v.At)
}

func (l *recordingListener) ObserveDepths(d depths) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.depths = append(l.depths, d)
}

func view(now time.Duration) ledger.View { return ledger.View{At: now} }

// run samples for the given time on the synctest clock.
func run(t *testing.T, span time.Duration, cfg probeConfig) (*recordingListener, *ages) {
	t.Helper()
	heard := &recordingListener{}
	cfg.Base, cfg.Listener = event.NewClock(), heard
	p := newProbe(cfg)
	ctx, cancel := context.WithTimeout(t.Context(), span)
	defer cancel()
	p.Run(ctx)
	return heard, p.ages
}

func TestProbe_samplingIntervals(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		heard, ages := run(t, 5050*ms, probeConfig{View: view, Depths: func(context.Context) (map[string]int, error) {
			asked++
			return map[string]int{"work": asked}, nil
		}})
		if len(heard.views) != 50 || heard.views[0] != 100*ms || heard.views[49] != 5*time.Second {
			t.Errorf("%d views in 5 s: %v", len(heard.views), heard.views)
		}
		if n := ages.unsettled.n; n != 50 {
			t.Errorf("%d samples of ages, want 50", n)
		}
		if len(heard.depths) != 5 {
			t.Fatalf("%d depths in 5 s", len(heard.depths))
		}
		for i, d := range heard.depths {
			if d.At != time.Duration(i+1)*time.Second || d.Ready["work"] != i+1 {
				t.Errorf("depth %d is %+v", i, d)
			}
		}
	})
}

func TestProbe_detectsRevertedClockStep(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		base := event.NewClock()
		p := newProbe(probeConfig{Base: base, View: view, Listener: &recordingListener{}, Wall: func() time.Time {
			switch now := time.Now(); base.Now() {
			case 300 * ms:
				return now.Add(2 * time.Second)
			case 500 * ms:
				return now.Add(-3 * time.Second)
			default:
				return now
			}
		}})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		p.Run(ctx)
		if got := p.drift; got != -3*time.Second {
			t.Errorf("a drift of %v, want the furthest, 3s behind", got)
		}
	})
}

func TestProbe_failedPollLeavesGap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		heard, _ := run(t, 4500*ms, probeConfig{View: view, Depths: func(context.Context) (map[string]int, error) {
			if asked++; asked == 2 {
				return map[string]int{"work": 99}, errors.New("the broker is away")
			}
			return map[string]int{"work": asked}, nil
		}})
		var at []time.Duration
		for _, d := range heard.depths {
			at = append(at, d.At)
		}
		if want := []time.Duration{time.Second, 3 * time.Second, 4 * time.Second}; !slices.Equal(at, want) {
			t.Errorf("depths at %v, want a gap at 2s: %v", at, want)
		}
	})
}

func TestProbe_hangingPollTimesOutWithoutBlockingViews(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		heard, _ := run(t, 6050*ms, probeConfig{View: view, Depths: func(ctx context.Context) (map[string]int, error) {
			if asked++; asked == 1 {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return nil, nil
		}})
		if len(heard.views) != 60 {
			t.Errorf("%d views in 6 s beside a depth that hangs, want 60", len(heard.views))
		}
		// The first poll starts at 1 s and times out at 3 s. The pending tick is served
		// immediately, and so is the tick at 3 s if it fires just after.
		if len(heard.depths) == 0 || heard.depths[0].At != 3*time.Second || (asked != 5 && asked != 6) {
			t.Errorf("asked %d times, depths %v; want the rounds to go on at 3 s", asked, heard.depths)
		}
	})
}

func TestProbe_slowPollGetsLongerTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		heard, _ := run(t, 18*sec, probeConfig{View: view, Depths: func(ctx context.Context) (map[string]int, error) {
			if !broker.Wait(ctx, 5*sec) {
				return nil, ctx.Err()
			}
			return nil, nil
		}})
		if want := []depths{{At: 7 * sec}, {At: 12 * sec}}; !reflect.DeepEqual(heard.depths, want) { // after timeouts of 2 s and 4 s
			t.Errorf("got %v, want %v", heard.depths, want)
		}
	})
}

func TestWarnDepthUnread(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		failures int
		loadEnd  time.Duration
		warns    bool
	}{
		"every poll fails":                  {9, 4 * sec, true},
		"a poll succeeds under load":        {2, 4 * sec, false},
		"a poll succeeds only in the drain": {2, 2 * sec, true},
		"the load ends before the first":    {0, 500 * ms, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			asked := 0
			m := &Monitor{probe: newProbe(probeConfig{Base: event.NewClock(), View: view, Listener: &recordingListener{}, Depths: func(context.Context) (map[string]int, error) {
				if asked++; asked <= row.failures {
					return nil, errors.New("the broker is away")
				}
				return nil, nil
			}})}
			ctx, cancel := context.WithTimeout(t.Context(), 4500*ms)
			defer cancel()
			m.Run(ctx)

			var f validate.Findings
			m.warnDepthUnread(&f, row.loadEnd)
			if got := f.All(); (len(got) == 1 && got[0].Why == "the broker is away") != row.warns {
				t.Errorf("%s: %+v", name, got)
			}
		})
	}
}

func TestProbe_cancelsHangingPoll(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		run(t, 1500*ms, probeConfig{View: view, Depths: func(ctx context.Context) (map[string]int, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}})
		if took := time.Since(began); took != 1500*ms {
			t.Errorf("it took %v, want 1.5s", took)
		}
	})
}

func TestProbe_samplesWithoutDepths(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		heard, _ := run(t, 1050*ms, probeConfig{View: view})
		if len(heard.views) != 10 || len(heard.depths) != 0 {
			t.Errorf("%d views, %d depths; want 10 and none", len(heard.views), len(heard.depths))
		}
	})
}

func TestProbe_agesPerPlace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, ages := run(t, 150*ms, probeConfig{View: func(now time.Duration) ledger.View {
			return ledger.View{
				At: now, Work: sec, Retry: 2 * sec, Parking: 3 * sec, Unsettled: 4 * sec, Tiers: map[string]time.Duration{"5s": 5 * sec, "30s": 6 * sec},
			}
		}})
		all := func(s float64) *result.Age { return &result.Age{P50: s, P99: s, Max: s, End: s} }
		want := result.OldestAges{
			Work: all(1), Retry: all(2), Parking: all(3), Unsettled: all(4), Tiers: map[string]*result.Age{"5s": all(5), "30s": all(6)},
		}
		if got := ages.summary(); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

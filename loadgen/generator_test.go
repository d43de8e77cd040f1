package loadgen

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/event"
	"spillway/internal/testutil/must"
	"spillway/loadgen/arrival"
	"spillway/loadgen/publish"
)

// log is a sink that records what it is offered, and when. The publisher, also a sink, has its own
// tests.
type log struct {
	base     *event.Clock
	arrivals []publish.Arrival
	at       []time.Duration
	finished chan struct{}
	stuck    bool // its arrivals have no final outcome
}

func (l *log) Offer(a publish.Arrival) {
	l.arrivals, l.at = append(l.arrivals, a), append(l.at, l.base.Now())
}

func (l *log) Finish() { close(l.finished) }

func (l *log) Run(ctx context.Context) error {
	<-l.finished
	if l.stuck {
		<-ctx.Done()
	}
	return nil
}

// lags records the generator's schedule lag.
type lags chan time.Duration

func (l lags) Record(lag time.Duration) { l <- lag }

// bench is a generator in a synctest bubble.
type bench struct {
	*Generator
	base *event.Clock
	logs []*log
	lags lags
}

// newBench offers 100 msg/s to the given number of sinks, for 10 s from 0.5 s on. The first 2 s are
// warm-up.
func newBench(t *testing.T, base *event.Clock, arrivals string, sinks int) *bench {
	t.Helper()
	shape := must.Get(arrival.NewFlat(100, 10*time.Second))(t)
	b := &bench{base: base, lags: make(lags, 1000)}
	cfg := Config{
		Base: base, Start: 500 * time.Millisecond, Warmup: 2 * time.Second, Shape: shape, Arrivals: arrivals, Seed: 1, Lag: b.lags,
		Sinks: map[int]Sink{}, Of: sinks,
	}
	for i := range sinks {
		l := &log{base: base, finished: make(chan struct{})}
		b.logs, cfg.Sinks[i] = append(b.logs, l), l
	}
	b.Generator = must.Get(New(cfg))(t)
	return b
}

// offered returns the number of arrivals across all sinks.
func (b *bench) offered() (n int) {
	for _, l := range b.logs {
		n += len(l.arrivals)
	}
	return n
}

func TestEveryArrivalOfTheScheduleIsOfferedOnceAtItsInstant(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{arrival.Constant, arrival.Poisson} {
		for _, sinks := range []int{1, 2, 3} {
			synctest.Test(t, func(t *testing.T) {
				b := newBench(t, event.NewClock(), kind, sinks)
				must.Do(t, b.Run(t.Context()))
				process := must.Get(b.cfg.newSchedule())(t)
				for seq := range 1000 {
					due, _ := process.Next()
					due += 500 * time.Millisecond
					l, i := b.logs[seq%sinks], seq/sinks
					if want := (publish.Arrival{Seq: int64(seq), Scheduled: due, Warmup: due < 2500*time.Millisecond}); l.arrivals[i] != want || l.at[i] != due {
						t.Fatalf("%s over %d: %+v was offered at %v, want %+v when it is due", kind, sinks, l.arrivals[i], l.at[i], want)
					}
					if lag := <-b.lags; lag != 0 {
						t.Fatalf("a lag of %v", lag)
					}
				}
				if n := b.offered(); n != 1000 || len(b.lags) != 0 {
					t.Errorf("%d offered, %d more lags; want 1000 and none", n, len(b.lags))
				}
			})
		}
	}
}

// batchLog is a log that also records the size of each batch.
type batchLog struct {
	log
	sizes []int
}

func (l *batchLog) OfferAll(arrivals []publish.Arrival) {
	l.sizes = append(l.sizes, len(arrivals))
	for _, a := range arrivals {
		l.Offer(a)
	}
}

func TestGenerator_wakesOnceAStepAbove4000PerSecond(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		rate     float64
		arrivals string
		of       int // this process has one of them
		stepped  bool
	}{
		{4000, arrival.Constant, 1, false},
		{3000, arrival.Poisson, 1, false}, // although half of its gaps are shorter than a step
		{6000, arrival.Constant, 2, false},
		{4100, arrival.Constant, 1, true},
		{10_000, arrival.Constant, 1, true},
		{10_000, arrival.Poisson, 1, true},
		{20_000, arrival.Constant, 2, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			base, recorded := event.NewClock(), make(lags, 20_000)
			sink := &batchLog{log: log{base: base, finished: make(chan struct{})}}
			g := must.Get(New(Config{
				Base: base, Start: 123 * time.Microsecond, Shape: must.Get(arrival.NewFlat(row.rate, time.Second))(t), Arrivals: row.arrivals, Seed: 1,
				Lag: recorded, Sinks: map[int]Sink{0: sink}, Of: row.of,
			}))(t)
			must.Do(t, g.Run(t.Context()))
			if want := int(row.rate) / row.of; len(sink.arrivals) != want || len(sink.sizes) > 4001 {
				t.Fatalf("%+v: %d arrivals in %d batches, want %d in one batch per step", row, len(sink.arrivals), len(sink.sizes), want)
			}
			for i, a := range sink.arrivals {
				want := a.Scheduled
				if row.stepped {
					want += (publish.ScheduleStep - want%publish.ScheduleStep) % publish.ScheduleStep
				}
				if lag := <-recorded; sink.at[i] != want || lag != want-a.Scheduled || a.Seq != int64(i*row.of) {
					t.Fatalf("%+v: %+v was offered at %v with a lag of %v, want at %v", row, a, sink.at[i], lag, want)
				}
			}
		})
	}
}

func TestGenerator_limitsTheBatchesOfALateSchedule(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		base := event.NewClock()
		sink := &batchLog{log: log{base: base, finished: make(chan struct{})}}
		g := must.Get(New(Config{
			Base: base, Shape: must.Get(arrival.NewFlat(600, time.Second))(t), Arrivals: arrival.Constant, Lag: make(lags, 600), Sinks: map[int]Sink{0: sink}, Of: 1,
		}))(t)
		time.Sleep(time.Minute)
		must.Do(t, g.Run(t.Context()))
		if want := []int{256, 256, 88}; !slices.Equal(sink.sizes, want) {
			t.Errorf("batches of %v, want %v", sink.sizes, want)
		}
	})
}

func TestAStopEndsTheOffering(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		after   time.Duration
		offered int
	}{
		"before the run": {0, 0},
		"in its middle":  {2995 * time.Millisecond, 250},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newBench(t, event.NewClock(), arrival.Constant, 2)
			time.AfterFunc(row.after, func() {
				b.Stop()
				b.Stop() // a second call is harmless
			})
			synctest.Wait()
			must.Do(t, b.Run(t.Context()))
			<-b.Walked()
			if n := b.offered(); n != row.offered || b.base.Now() != row.after {
				t.Errorf("%s: %d offered, ended at %v; want %d and %v", name, n, b.base.Now(), row.offered, row.after)
			}
		})
	}
}

// Connections are opened while the schedule waits for its start, and the clock is set once they are
// ready.
func TestTheScheduleWaitsForItsBeginningAndGoesByTheClockAsItIsThen(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		begins  bool
		offered int
		ended   time.Duration // since Run was called
	}{
		"it begins":               {true, 1000, time.Minute + 9990*time.Millisecond},
		"it is stopped before it": {false, 0, time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newBench(t, event.NewClock(), arrival.Constant, 2)
			begin, began := make(chan struct{}), time.Now()
			b.cfg.Begin = begin
			time.AfterFunc(time.Minute, func() {
				if !row.begins {
					b.Stop()
					return
				}
				start := time.Now().Add(-b.cfg.Start)
				b.base.Restart(start, start)
				close(begin)
			})
			must.Do(t, b.Run(t.Context()))
			if n, ended := b.offered(), time.Since(began); n != row.offered || ended != row.ended {
				t.Errorf("%s: %d offered, ended after %v; want %d and %v", name, n, ended, row.offered, row.ended)
			}
			close(b.lags)
			for lag := range b.lags {
				if lag != 0 {
					t.Fatalf("%s: a lag of %v", name, lag)
				}
			}
		})
	}
}

// The drain's clock starts at the end of the schedule, so that must be reported before the last
// confirms arrive.
func TestWalkedTellsTheEndOfTheScheduleBeforeTheAnswersAreIn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, event.NewClock(), arrival.Constant, 2)
		b.logs[1].stuck = true
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		ended := make(chan error, 1)
		go func() { ended <- b.Run(ctx) }()
		<-b.Walked()
		if now := b.base.Now(); now != 10490*time.Millisecond {
			t.Errorf("walked at %v, want at the last arrival, 10.49s", now)
		}
		time.Sleep(time.Minute)
		if len(ended) != 0 {
			t.Fatal("Run returned with publishes unanswered")
		}
		stop() // the hard stop
		if err := <-ended; err != nil {
			t.Errorf("Run ended with %v", err)
		}
	})
}

// TestALateStartShowsInTheLag starts 1.5 s after the first arrivals were due.
func TestALateStartShowsInTheLag(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, event.ClockAt(time.Now().Add(-2*time.Second)), arrival.Constant, 1)
		must.Do(t, b.Run(t.Context()))
		close(b.lags)
		var all []time.Duration
		for lag := range b.lags {
			all = append(all, lag)
		}
		if got := slices.Max(all); len(all) != 1000 || got != 1500*time.Millisecond || all[150] != 0 {
			t.Errorf("%d lags up to %v, that of arrival 150 is %v; want 1000 up to 1.5s, and none from there on", len(all), got, all[150])
		}
	})
}

func TestAnUnknownKindOfArrivalsIsRefused(t *testing.T) {
	t.Parallel()
	shape := must.Get(arrival.NewFlat(1, time.Second))(t)
	if _, err := New(Config{Arrivals: "tidal", Shape: shape}); !errors.Is(err, arrival.ErrUnknownKind) {
		t.Errorf("got %v", err)
	}
}

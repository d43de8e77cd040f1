package utilization

import (
	"context"
	"errors"
	"math"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/event"
	"spillway/internal/observe/ledger"
	"spillway/internal/observe/stages"
	"spillway/internal/observe/wiretap"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result"
)

func config() Config {
	return Config{
		Tracker: stages.New(stages.Config{}), Hidden: func() []stages.Stage { return nil }, Blocked: func(now time.Duration) time.Duration { return now / 4 },
		Redact: func(text string) string { return strings.ReplaceAll(text, "hush", "xxxxx") },
	}
}

// measure runs a meter through a warm-up, 10 s of load from second 10 on, and a drain.
func measure(t *testing.T, c Config, load func(*Meter)) *result.Utilization {
	t.Helper()
	var res result.Result
	synctest.Test(t, func(t *testing.T) {
		m := New(c)
		defer m.Close()
		if err := m.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		m.Polled(1000, c.Workers)
		time.Sleep(10 * time.Second)
		m.Measure(t.Context(), 10*time.Second)
		load(m)
		time.Sleep(10 * time.Second)
		m.Measure(t.Context(), 20*time.Second)
		m.Polled(1000, 1000)
		time.Sleep(10 * time.Second)
		m.Finish(t.Context())
		m.Report(nil, &res, nil)
	})
	return res.Utilization
}

func TestMeter_coversMeasuredLoad(t *testing.T) {
	t.Parallel()
	const s = time.Second
	c := config()
	c.Workers, c.Concurrency, c.PoolSize, c.ConfirmWindow = 1, 2, 1, 5
	c.Relay = func() float64 { return 0.5 }
	c.Prefetch = func(workers int) (float64, bool) { return 0.6 / float64(workers), true }
	c.Flow = func(context.Context) (bool, bool, error) { return true, true, nil }
	u := measure(t, c, func(m *Meter) {
		m.Polled(30, 2) // scaled to 4 handlers
		c.Tracker.Settled(event.Settled{Sent: 10 * s, At: 15 * s})
		c.Tracker.Handled(event.Handled{Started: 12 * s, Finished: 18 * s, Admission: 2 * s, PoolWait: s, Database: 4 * s, Result: event.Applied})
		c.Tracker.Handled(event.Handled{Started: 18 * s, Finished: 20 * s, Result: event.Transient})
	})
	res := &result.Result{Utilization: u}
	for key, want := range map[string]float64{
		"handlers": 0.2, "admission": 0.05, "pool_wait": 0.125, "database": 0.5, "retries": 0.25, "pool": 0.4, "confirm_window": 0.1,
		"prefetch": 0.3, "relay": 0.5, "broker_blocked": 0.25, "broker_flow": 1, "ready_mean": 30, "attempt_seconds": 4,
	} {
		if got, ok, err := res.Lookup("utilization." + key); !ok || math.Abs(got-want) > 1e-9 {
			t.Errorf("%s = %v (%v), want %v", key, got, err, want)
		}
	}
}

func TestMeter_whileWaitingOmitsTheTimeAfterABacklog(t *testing.T) {
	t.Parallel()
	for _, attempt := range []time.Duration{10 * time.Millisecond, 500 * time.Millisecond} {
		c := config()
		c.Workers = 1
		c.Concurrency = 2
		u := measure(t, c, func(*Meter) {
			go func() { // one of the two handlers works off a backlog in 6 s
				const start = 10 * time.Second
				for at := start; at < start+6*time.Second; at += attempt {
					time.Sleep(attempt)
					c.Tracker.Handled(event.Handled{Attempt: 1, Scheduled: start, Started: at, Finished: at + attempt, Result: event.Applied})
				}
			}()
		})

		w := u.WhileWaiting
		if *u.Handlers != 0.3 || w.Handlers < 0.35 || w.Handlers > 0.52 || math.Abs(w.AttemptsPerSecond*attempt.Seconds()-2*w.Handlers) > 1e-9 {
			t.Errorf("attempts of %v: handlers %v, and %+v while messages waited; want 0.3 and about 0.5", attempt, *u.Handlers, w)
		}
	}
}

func TestMeter_unmeasurableIsNull(t *testing.T) {
	t.Parallel()
	c := config()
	c.Flow = func(context.Context) (bool, bool, error) { return false, false, errors.New("hush is refused") }
	want := &result.Utilization{BrokerBlocked: new(0.25), Unknown: []string{"The broker's flow state is unknown: xxxxx is refused."}}
	if u := measure(t, c, func(*Meter) {}); !reflect.DeepEqual(u, want) {
		t.Errorf("got %+v, want %+v", u, want)
	}
}

func TestDatabaseSamples(t *testing.T) {
	t.Parallel()
	lock, cpu := postgres.Wait{Type: "Lock", Event: "tuple"}, postgres.Wait{Type: "CPU"}
	var d databaseSamples
	d.add(postgres.Activity{RoundTrip: time.Second, Waits: []postgres.Wait{cpu, lock, lock}}, nil)
	d.add(postgres.Activity{}, errors.New("connection reset"))
	d.add(postgres.Activity{RoundTrip: time.Millisecond, Waits: []postgres.Wait{lock}}, nil)
	var u result.Utilization
	d.report(&u)
	if want := []result.DatabaseWait{{Type: "Lock", Event: "tuple", Sessions: 1.5}, {Type: "CPU", Sessions: 0.5}}; !reflect.DeepEqual(u.DatabaseWaits, want) {
		t.Errorf("waits = %+v, want %+v", u.DatabaseWaits, want)
	}
	d.add(postgres.Activity{RoundTrip: 2 * time.Millisecond}, postgres.ErrActivityHidden)
	u = result.Utilization{}
	d.report(&u)
	if u.DatabaseWaits != nil || len(u.Unknown) != 1 || !strings.Contains(u.Unknown[0], "pg_read_all_stats") || *u.DatabaseRoundTripSeconds != 0.002 {
		t.Errorf("with hidden sessions: %+v, want null waits, the grant and a round trip of 2 ms", u)
	}
}

func TestWorkerPrefetch_forgetsLostAcks(t *testing.T) {
	t.Parallel()
	p := &profile.Profile{Workers: profile.Workers{Count: 1, Prefetch: 10}, Topology: profile.Topology{Strategy: profile.StrategyDelayedRetry}}
	counts, reconnects := ledger.Counts{Delivered: 100, Acked: 80, Retried: 10}, int64(0)
	share := WorkerPrefetch(p, func() ledger.Counts { return counts }, func() int { return 2 }, func() int64 { return reconnects })
	for _, want := range []float64{0.5, 0.1} {
		if got, _ := share(2); got != want {
			t.Errorf("after %d reconnects: %v, want %v", reconnects, got, want)
		}
		reconnects++
	}
}

func TestWirePrefetch(t *testing.T) {
	t.Parallel()
	w := NewWirePrefetch("work", func() map[string]int { return map[string]int{"work": 5, "other": 50} })
	for i, step := range []struct {
		event wiretap.Event
		want  float64 // 0 is unknown
	}{
		{wiretap.Event{Kind: wiretap.Consuming, Queue: "other", Prefetch: 100}, 0},
		{wiretap.Event{Kind: wiretap.Consuming, Queue: "work", Connection: 1, Prefetch: 10}, 0.5},
		{wiretap.Event{Kind: wiretap.Consuming, Queue: "work", Connection: 2}, 0},
		{wiretap.Event{Kind: wiretap.PrefetchChanged, Queue: "work", Connection: 2, Prefetch: 40}, 0.1},
		{wiretap.Event{Kind: wiretap.Cancelled, Queue: "work", Connection: 1}, 0.125},
	} {
		w.Observe(&step.event)
		if got, ok := w.Share(0); ok != (step.want > 0) || (ok && got != step.want) {
			t.Errorf("step %d: %v, %v; want %v", i, got, ok, step.want)
		}
	}
}

func TestWireHeld(t *testing.T) {
	t.Parallel()
	w := NewWireHeld("work")
	at := func(ms int) time.Time { return time.Unix(0, 0).Add(time.Duration(ms) * time.Millisecond) }
	observe := func(kind wiretap.Kind, connection, delivered, now int) {
		w.Observe(&wiretap.Event{Kind: kind, Queue: "work", Connection: connection, DeliveredAt: at(delivered), At: at(now)})
	}
	want := func(step string, want Held) {
		t.Helper()
		if got, ok := w.Held(); got != want || !ok {
			t.Errorf("%s: %+v, %v; want %+v", step, got, ok, want)
		}
	}
	w.Observe(&wiretap.Event{Kind: wiretap.Delivered, Queue: "work", AutoAck: true})
	w.Observe(&wiretap.Event{Kind: wiretap.Delivered, Queue: "other"})
	if got, ok := w.Held(); ok {
		t.Errorf("without a delivery that needs an ack: %+v", got)
	}
	observe(wiretap.Delivered, 1, 0, 1)
	observe(wiretap.Delivered, 1, 0, 2)
	observe(wiretap.Acked, 1, 2, 52)
	for ms := 101; ms <= 106; ms++ {
		observe(wiretap.Delivered, 1, 0, ms)
	}
	want("the first ack", Held{7, 1, 50 * time.Millisecond, 1})
	observe(wiretap.Acked, 1, 102, 142)
	want("an ack that overtakes two", Held{6, 3, 40 * time.Millisecond, 1})
	observe(wiretap.Rejected, 1, 106, 143)
	observe(wiretap.Delivered, 2, 0, 160)
	want("a reject, and a second channel", Held{6, 4, 40 * time.Millisecond, 1})
	observe(wiretap.Released, 1, 1, 170)
	want("a closed channel", Held{1, 1, 40 * time.Millisecond, 1})
	for ms := 201; ms <= 203; ms++ {
		observe(wiretap.Delivered, 2, 0, ms)
	}
	for _, ms := range []int{160, 201, 202, 203} {
		observe(wiretap.Acked, 2, ms, 1200)
	}
	want("four acks at once, after two single ones", Held{0, 0, 40 * time.Millisecond, 2})
}

func TestMeter_service(t *testing.T) {
	t.Parallel()
	c := config()
	c.Held = func() (Held, bool) { return Held{8, 2, time.Second, 1}, true }
	readings := []map[int]time.Duration{{1: time.Hour, 2: time.Second, 3: 0}, {1: time.Hour + time.Second, 2: 10 * time.Second, 4: time.Hour}}
	c.MainThreads = func() (first map[int]time.Duration) {
		first, readings = readings[0], readings[1:]
		return first
	}
	u := measure(t, c, func(*Meter) {})
	if got := [...]float64{*u.UnackedMean, *u.InProgressMean, *u.FastestAckSeconds, *u.MainThread}; got != [...]float64{8, 2, 1, 0.9} {
		t.Errorf("unacked, in progress, fastest ack and main thread are %v", got)
	}
}

func TestMeter_dependencySlots(t *testing.T) {
	t.Parallel()
	c := config()
	busy := time.Hour // before the measured load
	c.SlotTime = func() time.Duration {
		busy += 4 * time.Second
		return busy
	}
	if share := *measure(t, c, func(*Meter) {}).DependencySlots; share != 0.4 {
		t.Errorf("the slots were busy for %v of the time, want 0.4", share)
	}
}

func TestDatabaseSamples_peak(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		samples []int // by number of busy sessions
		peak    int
		share   float64
	}{
		"a full pool, and a rare job": {[]int{0, 10, 88, 2}, 2, 0.9},
		"spare connections":           {[]int{30, 40, 20, 10}, 3, 0.1},
		"idle sessions":               {[]int{100}, 0, 0},
	} {
		var d databaseSamples
		for busy, n := range tt.samples {
			for range n {
				d.add(postgres.Activity{Waits: make([]postgres.Wait, busy)}, nil)
			}
		}
		u := result.Utilization{UnackedMean: new(10.0), InProgressMean: new(0.0)}
		if d.report(&u); *u.InProgressMean != float64(tt.peak) || math.Abs(*u.SessionsAtPeak-tt.share) > 1e-9 {
			t.Errorf("%s: %v in progress, %v at the peak; want %v, %v", name, *u.InProgressMean, *u.SessionsAtPeak, tt.peak, tt.share)
		}
	}
}

package workers

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/testutil/must"
	"spillway/workers/breaker"
	"spillway/workers/retry"
	"spillway/workers/scale"
	"spillway/workers/service"
)

// runWorkers gives each worker n messages, and aborts them all after some time.
func runWorkers(t *testing.T, pool *Pool, w *witness, n int, after time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), after)
	defer cancel()
	var sessions sync.WaitGroup
	for i, worker := range pool.firstWorkers() {
		c := newStrictConsumer(t, w, 1+n*i, n, orderBody(envelope.TypeOrderCreated))
		sessions.Go(func() { newSession(worker.pool, c, nil).run(ctx) })
	}
	sessions.Wait()
}

func (w *witness) attemptsByWorker(workers int) []int {
	counts := make([]int, workers)
	for _, e := range w.handled {
		counts[e.Worker]++
	}
	return counts
}

func fixedTime(t *testing.T, d time.Duration) service.Time {
	t.Helper()
	return must.Get(service.NewTime(service.Fixed, d, 0, 0, 0, 1))(t)
}

func TestWorker_hasItsOwnBreaker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg, w := witnessedConfig()
		cfg.Workers = 3
		cfg.Breaker = &breaker.Settings{FailureRatio: 0.5, Window: time.Hour, MinSamples: 4, OpenFor: time.Hour, Probes: 1}
		cfg.Breakers = &states{}
		cfg.Failing.SetFaults(Faults{OfSome: &service.Shares{Transient: 1, Workers: 2}})
		runWorkers(t, New(cfg), w, 10, time.Second)

		if got := w.attemptsByWorker(3); !slices.Equal(got, []int{4, 4, 10}) {
			t.Errorf("attempts %v, want min_samples for each worker that fails, and all messages for the other", got)
		}
	})
}

func TestWorker_hasItsOwnRetryBudget(t *testing.T) {
	t.Parallel()
	cfg, _ := witnessedConfig()
	cfg.Workers = 2
	cfg.Tokens = retry.TokenSettings{Ratio: 1}
	all := New(cfg).firstWorkers()
	all[0].pool.tokens.First(0)
	if all[1].pool.tokens.Spend(0) || !all[0].pool.tokens.Spend(0) {
		t.Error("a first attempt must earn a retry for its own worker, and for no other")
	}
}

func TestWorker_hasItsOwnAdaptiveLimit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg, w := witnessedConfig()
		cfg.Workers = 2
		cfg.Concurrency = 4
		cfg.ServiceTime = fixedTime(t, 10*time.Millisecond)
		cfg.Limit = &scale.LimitSettings{Target: 20 * time.Millisecond, Min: 1}
		cfg.Failing.SetFaults(Faults{OfSome: &service.Shares{Factor: 5, Workers: 1}})
		pool := New(cfg)
		runWorkers(t, pool, w, 100, 525*time.Millisecond)

		if got := w.attemptsByWorker(2); !slices.Equal(got, []int{10, 100}) {
			t.Errorf("attempts %v, want one of 50 ms at a time in the slow worker, and all messages in the other", got)
		}
		if got := pool.Concurrency(); got != (Concurrency{Min: 1, Max: 4, Now: 4}) {
			t.Errorf("the limits have been %+v, want from 1 to 4", got)
		}
	})
}

func limitedClassConfig() (Config, *witness) {
	cfg, w := witnessedConfig()
	cfg.Classes = []Class{{Name: "free"}, {Name: "limited", RateLimit: 10}}
	cfg.ClassOf = func(seq int64) int { return int(seq % 2) }
	return cfg, w
}

// With one handler and a prefetch of 10, the free class passes until the limited one has filled the prefetch.
func TestThrottle_holdsThePrefetchButNoHandler(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg, w := limitedClassConfig()
		cfg.Workers = 2
		cfg.Prefetch = 10
		runWorkers(t, New(cfg), w, 100, 1050*time.Millisecond)

		var byClass [2]int
		for _, e := range w.handled {
			byClass[e.Seq%2]++
		}
		if want := [2]int{2 * (11 + 10 - 1), 2 * 11}; byClass != want {
			t.Errorf("%v messages were handled by class, want %v", byClass, want)
		}
		if w.delivered != len(w.handled)+w.released {
			t.Errorf("%d delivered, %d handled and %d released", w.delivered, len(w.handled), w.released)
		}
	})
}

func TestThrottle_doesNotDelayAStop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg, w := limitedClassConfig()
		stop := make(chan struct{})
		time.AfterFunc(50*time.Millisecond, func() { close(stop) })
		started := time.Now()
		newSession(New(cfg).ownWorker(0).pool, newStrictConsumer(t, w, 1, 100, orderBody(envelope.TypeOrderCreated)), stop).run(t.Context())

		isLimited := func(e event.Handled) bool { return e.Seq%2 == 1 }
		free := len(slices.DeleteFunc(w.handled, isLimited))
		if took := time.Since(started); took > 60*time.Millisecond || free != 50 || w.released != 49 {
			t.Errorf("stopped after %v with %d free messages handled and %d released, want 50 ms, 50 and 49", took, free, w.released)
		}
	})
}

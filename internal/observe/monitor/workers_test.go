package monitor

import (
	"testing"
	"time"

	"spillway/internal/event"
	"spillway/internal/profile"
	"spillway/internal/result"
)

func TestPerWorker_countsOnlyTheMeasuredLoad(t *testing.T) {
	t.Parallel()
	const s = time.Second
	m := NewPerWorker(&profile.Profile{Workers: profile.Workers{Count: 2, Concurrency: 2, Scale: profile.Scale{Max: 3}}})
	m.Handled(event.Handled{Seq: 1, Worker: 1, Delivered: 1 * s, Started: 1 * s, Finished: 2 * s})
	m.Measure(t.Context(), 10*s)
	m.Handled(event.Handled{Seq: 2, Worker: 1, Attempt: 1, Delivered: 8 * s, Started: 9 * s, Finished: 12 * s})
	m.Handled(event.Handled{Seq: 2, Worker: 1, Attempt: 2, Delivered: 8 * s, Started: 13 * s, Finished: 15 * s}) // retried in place
	m.Measure(t.Context(), 20*s)
	m.Handled(event.Handled{Seq: 3, Worker: 0, Attempt: 1, Delivered: 12 * s, Started: 18 * s, Finished: 30 * s})

	var res result.Result
	m.Report(nil, &res, nil)
	want := result.PerWorker{
		Busiest: result.WorkerLoad{Index: 1, Handled: 2, Held: 0.5, Handlers: 0.2},
		Idlest:  result.WorkerLoad{Index: 0, Handled: 0, Held: 0.8, Handlers: 0.1},
	}
	if *res.PerWorker != want {
		t.Errorf("got %+v, want %+v", *res.PerWorker, want)
	}
}

func TestKeySpread_hasTheHotShareAndAPartOfTheRest(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{profile.OrderNone, profile.OrderSharded} {
		p := &profile.Profile{Load: profile.Load{HotKeyShare: 0.7}, Workers: profile.Workers{Count: 6}, Order: profile.Order{Policy: policy, Shards: 6}}
		if got := keySpread(p, 1e6); got.Count != 6 || got.Busiest < 0.74 || got.Busiest > 0.76 {
			t.Errorf("with the policy %s: %+v, want 0.7 + 0.3 / 6", policy, got)
		}
	}
}

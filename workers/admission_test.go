package workers

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/event"
	"spillway/internal/testutil/must"
	"spillway/workers/breaker"
	"spillway/workers/scale"
)

type states struct{ seen []string }

func (s *states) BreakerChanged(state string, _ time.Duration) { s.seen = append(s.seen, state) }

func openAdmission(t *testing.T, s breaker.Settings) (*admission, *states) {
	t.Helper()
	seen := &states{}
	g := newAdmission(&Config{Base: event.NewClock(), Breakers: seen, Breaker: &s}, nil)
	for range s.MinSamples {
		p := must.Get(g.acquire(t.Context()))(t)
		p.release(failing)
	}
	return g, seen
}

var settings = breaker.Settings{FailureRatio: 0.5, Window: 5 * time.Second, MinSamples: 4, OpenFor: time.Second, Probes: 2}

func TestNoHandlerStartsWhileTheBreakerIsOpen(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, _ := openAdmission(t, settings)
		var started atomic.Int64
		for range 10 {
			go func() {
				p, err := g.acquire(t.Context())
				if err == nil {
					started.Add(1)
					p.release(failing)
				}
			}()
		}
		time.Sleep(settings.OpenFor - time.Millisecond)
		synctest.Wait()
		if n := started.Load(); n != 0 {
			t.Fatalf("%d handlers started while the breaker was open", n)
		}
	})
}

func TestExactlyTheProbesStartWhileHalfOpenAndSuccessLetsAllThrough(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, seen := openAdmission(t, settings)
		started, finish := make(chan permit, 10), make(chan struct{})
		for range 10 {
			go func() {
				p, err := g.acquire(t.Context())
				if err != nil {
					return
				}
				started <- p
				<-finish
				p.release(succeeded)
			}()
		}
		time.Sleep(settings.OpenFor + time.Millisecond)
		synctest.Wait()
		if n := len(started); n != settings.Probes {
			t.Fatalf("%d handlers at work while half-open, want the %d probes", n, settings.Probes)
		}
		close(finish)
		synctest.Wait()
		if n := len(started); n != 10 {
			t.Fatalf("%d started after the probes succeeded, want all 10", n)
		}
		if want := []string{"open", "half-open", "closed"}; !slices.Equal(seen.seen, want) {
			t.Fatalf("states %v, want %v", seen.seen, want)
		}
	})
}

func TestAWithdrawnProbeGivesItsPlaceToTheNext(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		one := settings
		one.Probes = 1
		g, _ := openAdmission(t, one)
		time.Sleep(one.OpenFor)
		first := must.Get(g.acquire(t.Context()))(t)
		entered := make(chan error, 1)
		go func() {
			_, err := g.acquire(t.Context())
			entered <- err
		}()
		synctest.Wait()
		if len(entered) != 0 {
			t.Fatal("a second probe started beside the first")
		}
		first.release(inconclusive)
		synctest.Wait()
		if len(entered) != 1 {
			t.Fatal("the place of the withdrawn probe was not taken")
		}
	})
}

func TestNobodyEntersForAChannelThatHasEnded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		one := settings
		one.Probes = 1
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		for name, g := range map[string]*admission{
			"no breaker":       newAdmission(&Config{Base: event.NewClock()}, nil),
			"a closed breaker": newAdmission(&Config{Base: event.NewClock(), Breakers: &states{}, Breaker: &one}, nil),
		} {
			if _, err := g.acquire(ctx); !errors.Is(err, context.Canceled) {
				t.Errorf("%s: enter returned %v", name, err)
			}
		}
	})
}

func TestWaitingAtTheGateEndsWithTheChannel(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, _ := openAdmission(t, settings)
		ctx, cancel := context.WithCancel(t.Context())
		result := make(chan error, 1)
		go func() {
			_, err := g.acquire(ctx)
			result <- err
		}()
		synctest.Wait()
		cancel()
		if err := <-result; !errors.Is(err, context.Canceled) {
			t.Fatalf("enter returned %v, want context.Canceled", err)
		}
	})
}

// TestNoMoreHandlersWorkThanTheLimitAllows has ten waiting handlers, and a limit that grows by one
// for each fast one.
func TestNoMoreHandlersWorkThanTheLimitAllows(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newAdmission(&Config{Base: event.NewClock(), Concurrency: 3, Limit: &scale.LimitSettings{Target: time.Second, Min: 1}}, nil)
		started := make(chan permit, 10)
		for range 10 {
			go func() {
				if p, err := g.acquire(t.Context()); err == nil {
					started <- p
				}
			}()
		}
		for _, want := range []int{1, 2, 2, 2, 3} { // the limit after each handler finishes
			synctest.Wait()
			if n := len(started); n != want {
				t.Fatalf("%d handlers work at once, want %d", n, want)
			}
			(<-started).release(succeeded)
		}
		if got := g.concurrency(); got != (Concurrency{Min: 1, Max: 3, Now: 3}) {
			t.Errorf("the limit has been %+v, want from 1 to 3", got)
		}
		for range 5 {
			(<-started).release(inconclusive)
		}
		synctest.Wait()
	})
}

func TestTheRateLimitSpacesStarts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newAdmission(&Config{Base: event.NewClock()}, rateLimiters(100))
		began := time.Now()
		for range 51 {
			must.Get(g.acquire(t.Context()))(t)
		}
		if took := time.Since(began); took < 499*time.Millisecond || took > 501*time.Millisecond {
			t.Fatalf("51 starts at 100 a second took %v, want 500ms", took)
		}
	})
}

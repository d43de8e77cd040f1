package scale_test

import (
	"testing"
	"time"

	"spillway/workers/scale"
)

func TestADeepQueueIsWorthMoreWorkers(t *testing.T) {
	t.Parallel()
	s := scale.New(scale.Settings{Min: 2, Max: 8, Depth: 100, Hold: 10 * time.Second})
	workers := 2
	for _, step := range []struct {
		at    int // seconds
		ready int
		want  int
		why   string
	}{
		{0, 0, 2, "an empty queue is worth the least"},
		{1, 200, 2, "exactly as many as two are for"},
		{2, 201, 3, "one message more"},
		{3, 10_000, 8, "far more than the most can do"},
		{4, 0, 8, "fewer would do, and have not for long"},
		{13, 0, 8, "nor now"},
		{14, 0, 7, "for ten seconds: one goes"},
		{15, 0, 7, "and not the next at once"},
		{20, 650, 7, "seven are needed"},
		{25, 0, 7, "so the time begins again"},
		{35, 0, 6, "and is over"},
	} {
		workers = s.Want(time.Duration(step.at)*time.Second, workers, step.ready)
		if workers != step.want {
			t.Fatalf("%ds, %d ready: %d workers, want %d: %s", step.at, step.ready, workers, step.want, step.why)
		}
	}
}

const ms = time.Millisecond

func setup() *scale.Limit {
	return scale.NewLimit(scale.LimitSettings{Target: 100 * ms, Min: 2, Max: 20})
}

// rounds repeatedly runs as many concurrent calls as the limit allows. took gives the duration of
// each.
func rounds(l *scale.Limit, n int, from time.Duration, took func(places int) time.Duration) (now time.Duration) {
	now = from
	for range n {
		places := l.Value()
		end := now + took(places)
		for range places {
			l.Done(now, end, true, true)
		}
		now = end
	}
	return now
}

func TestTheLimitGrowsByAboutOneForEachRoundUpToTheMost(t *testing.T) {
	t.Parallel()
	l := setup()
	now := rounds(l, 8, 0, func(int) time.Duration { return 100 * ms })
	if got := l.Value(); got < 8 || got > 10 {
		t.Errorf("after 8 rounds at the target the limit is %d, want about 10", got)
	}
	rounds(l, 100, now, func(int) time.Duration { return 10 * ms })
	if got := l.Value(); got != 20 {
		t.Errorf("the limit is %d, want the most, 20", got)
	}
}

func TestItFallsOnceForEachRoundOfSlowCallsDownToTheLeast(t *testing.T) {
	t.Parallel()
	l := setup()
	now := rounds(l, 100, 0, func(int) time.Duration { return 10 * ms })
	now = rounds(l, 1, now, func(int) time.Duration { return 101 * ms })
	if got := l.Value(); got != 16 {
		t.Errorf("after 20 slow calls side by side the limit is %d, want 16", got)
	}
	l.Done(now, now+ms, false, true)
	if got := l.Value(); got != 12 {
		t.Errorf("after a failure the limit is %d, want 12", got)
	}
	rounds(l, 100, now+ms, func(int) time.Duration { return time.Second })
	if got := l.Value(); got != 2 {
		t.Errorf("the limit is %d, want the least, 2", got)
	}
}

func TestALimitThatNobodyMeetsStays(t *testing.T) {
	t.Parallel()
	l := setup()
	for range 100 {
		l.Done(0, ms, true, false)
	}
	if got := l.Value(); got != 2 {
		t.Errorf("the limit is %d, want 2", got)
	}
}

// TestItFindsTheCapacityOfAServiceThatGetsSlower simulates a service that handles 8 concurrent
// calls in 80 ms each. Further calls only queue.
func TestItFindsTheCapacityOfAServiceThatGetsSlower(t *testing.T) {
	t.Parallel()
	l := setup()
	least, most := 20, 0
	rounds(l, 500, 0, func(places int) time.Duration {
		least, most = min(least, places), max(most, places)
		return max(80*ms, 80*ms*time.Duration(places)/8)
	})
	if got := l.Value(); got < 8 || got > 11 || most > 11 {
		t.Errorf("the limit is %d after having been between %d and %d, want it around 10, where a call takes 100 ms", got, least, most)
	}
}

package instances

import (
	"math/rand/v2"
	"testing"
	"time"
)

// Two clocks drift apart, with random network delays and random waits between exchanges.
func TestOffsetBounds_containTrueOffset(t *testing.T) {
	t.Parallel()
	for seed := range uint64(200) {
		chance := rand.New(rand.NewPCG(seed, 0))
		apart := time.Duration(chance.Int64N(int64(48*time.Hour))) - 24*time.Hour
		drift := (chance.Float64()*2 - 1) / driftDivisor * 0.99
		truth := func(now time.Duration) time.Duration { return apart + time.Duration(float64(now)*drift) }
		now, last := time.Duration(0), time.Duration(0)
		var known offsetBounds
		for i := range 200 {
			sent := now
			now += time.Duration(chance.Int64N(int64(300 * time.Microsecond)))
			told := now + truth(now)
			now += time.Duration(chance.Int64N(int64(300 * time.Microsecond)))
			proved := boundsFromExchange(sent, told, now)
			if i > 0 {
				proved = known.widen(now - last).intersect(proved)
			}
			known, last = proved, now
			if is := truth(now); is < known.lo-time.Microsecond || is > known.hi+time.Microsecond {
				t.Fatalf("seed %d, exchange %d: the lead is ahead by %v, and %v to %v is taken for sure", seed, i, is, known.lo, known.hi)
			}
			if wrong, is := known.maxError(known.middle()), truth(now); (known.middle() - is).Abs() > wrong+time.Microsecond {
				t.Fatalf("seed %d: %v is wrong by more than %v of %v", seed, known.middle(), wrong, is)
			}
			if i >= firstExchanges {
				now += time.Duration(chance.Int64N(int64(time.Second)))
			}
		}
		if wrong := known.maxError(known.middle()); wrong > 300*time.Microsecond {
			t.Errorf("seed %d: after all it may be wrong by %v", seed, wrong)
		}
	}
}

func TestOffsetBounds_resetAfterClockStep(t *testing.T) {
	t.Parallel()
	before, after := offsetBounds{10, 20}, offsetBounds{30, 50}
	if got := before.intersect(after); got != after {
		t.Errorf("known to be ahead by %v", got)
	}
	if got := before.intersect(offsetBounds{15, 50}); got != (offsetBounds{15, 20}) {
		t.Errorf("both prove %v", got)
	}
}

package event_test

import (
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/event"
)

func TestClock_microsRoundTrip(t *testing.T) {
	t.Parallel()
	// Anchors with every kind of fraction: the two floors must never add up to more than one
	// microsecond.
	for _, fraction := range []time.Duration{0, 1, 499, 500, 999, 1000, 123_456_789, 999_999_999} {
		base := event.ClockAt(time.Unix(1_700_000_000, 0).Add(fraction))
		for _, offset := range []time.Duration{
			0, 1, 999, time.Microsecond, 1999, time.Millisecond + 1, time.Hour, 87_654_321_987, -1, -999, -time.Microsecond, -1999, -time.Hour,
		} {
			back := base.FromMicros(base.Micros(offset))
			if diff := back - offset; diff <= -time.Microsecond || diff >= time.Microsecond {
				t.Errorf("anchor fraction %d: %d came back as %d", fraction, offset, back)
			}
		}
	}
}

func TestClock_microsExact(t *testing.T) {
	t.Parallel()
	base := event.NewClock()
	for _, offset := range []time.Duration{0, time.Microsecond, 17 * time.Millisecond, 3 * time.Hour, -time.Second} {
		if back := base.FromMicros(base.Micros(offset)); back != offset {
			t.Errorf("%v came back as %v", offset, back)
		}
	}
}

func TestClock_Wall(t *testing.T) {
	t.Parallel()
	start := time.Date(2026, 1, 2, 3, 4, 5, 6000, time.UTC)
	base := event.ClockAt(start)
	if got := base.Wall(time.Second); !got.Equal(start.Add(time.Second)) {
		t.Errorf("wall time %v", got)
	}
	if got, want := base.Micros(time.Second), start.Add(time.Second).UnixMicro(); got != want {
		t.Errorf("micros %d, want %d", got, want)
	}
	if !base.Start().Equal(start) || base.Offset(start.Add(time.Minute)) != time.Minute {
		t.Errorf("start %v, offset of a minute later %v", base.Start(), base.Offset(start.Add(time.Minute)))
	}
}

func TestClock_monotonic(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		base := event.NewClock()
		time.Sleep(1234 * time.Millisecond)
		if got := base.Now(); got != 1234*time.Millisecond {
			t.Errorf("now is %v", got)
		}
		if got := base.Offset(time.Now()); got != 1234*time.Millisecond {
			t.Errorf("the offset of now is %v", got)
		}
	})
}

func TestClock_Restart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		base := event.NewClock()
		time.Sleep(time.Minute)
		start := time.Now().Add(-time.Second)
		base.Restart(start, start)
		time.Sleep(time.Millisecond)
		if now := base.Now(); now != 1001*time.Millisecond || !base.Start().Equal(start) || !base.Wall(now).Equal(time.Now()) {
			t.Errorf("now is %v, of a start at %v, and by the wall clock %v; want 1.001s, %v and %v", now, base.Start(), base.Wall(now), start, time.Now())
		}
		if back := base.FromMicros(time.Now().UnixMicro()); back != 1001*time.Millisecond {
			t.Errorf("a header of now is read as %v", back)
		}
	})
}

// TestClock_keepsMonotonicReading anchors at a time with a monotonic reading. Without one, a step
// of the wall clock would skew Now.
func TestClock_keepsMonotonicReading(t *testing.T) {
	t.Parallel()
	start := event.NewClock().Start()
	if start == start.Round(0) { // Round(0) strips the reading; == compares it
		t.Error("the anchor has no monotonic reading")
	}
}

func TestDrift_wallClockStep(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		base := event.NewClock()
		time.Sleep(time.Minute)
		for _, set := range []time.Duration{0, 5 * time.Second, -time.Hour} {
			if got := base.Drift(func() time.Time { return time.Now().Add(set) }); got != set {
				t.Errorf("a drift of %v of a clock that was set by %v", got, set)
			}
		}
	})
}

func TestDrift_ignoresStall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		base := event.NewClock()
		got := base.Drift(func() time.Time {
			time.Sleep(time.Second)
			defer time.Sleep(time.Second)
			return time.Now()
		})
		if got != 0 {
			t.Errorf("a drift of %v between clocks that agree", got)
		}
	})
}

// TestDrift_steadyClock checks that the machine's wall and monotonic clocks show no drift.
func TestDrift_steadyClock(t *testing.T) {
	t.Parallel()
	if drift := event.NewClock().Drift(time.Now); drift.Abs() > 100*time.Millisecond {
		t.Errorf("a drift of %v within a moment", drift)
	}
}

func TestClock_Correct(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		base := event.NewClock()
		time.Sleep(time.Minute)
		for _, ahead := range []time.Duration{150 * time.Microsecond, -50 * time.Microsecond} {
			before, began := base.Now(), base.Corrected()
			base.Correct(ahead)
			if now := base.Now(); now != before {
				t.Fatalf("it jumped from %v to %v", before, now)
			}
			time.Sleep(time.Second)
			step := 100 * time.Microsecond
			if ahead < began {
				step = -step
			}
			if now := base.Now(); now != before+time.Second+step || base.Offset(time.Now()) != now || base.Corrected() != began+step {
				t.Errorf("after a second it reads %v more, want %v and %v", now-before, time.Second, step)
			}
			time.Sleep(time.Minute)
			if got := base.Corrected(); got != ahead {
				t.Errorf("in the end it is ahead by %v, want %v", got, ahead)
			}
		}
	})
}

// TestJoinClock checks the times that message ids and headers are built from.
func TestJoinClock(t *testing.T) {
	t.Parallel()
	base := event.NewClock()
	start := time.Now().Add(-24 * time.Hour) // by a clock that is a day behind
	joined := event.JoinClock(start, base.Start().Round(0))
	joined.Correct(time.Hour)
	if at := 1234567 * time.Microsecond; !joined.Wall(at).Equal(base.Wall(at)) || joined.Micros(at) != base.Micros(at) {
		t.Errorf("%v and %v, %d and %d", joined.Wall(at), base.Wall(at), joined.Micros(at), base.Micros(at))
	}
}

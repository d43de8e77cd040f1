package lifecycle

import (
	"testing"
	"time"
)

func TestHistory(t *testing.T) {
	t.Parallel()
	for name, unit := range map[string]time.Duration{"short run": time.Second, "slots are merged": time.Hour} {
		h := NewHistory()
		h.Done(3*unit, 4*unit)
		h.Done(1*unit, 5*unit)
		h.Dropped(6*unit, 8*unit)
		h.Open(9 * unit)
		for at, units := range []int{0, 0, 1, 2, 3, 0, 0, 1, 0, 0, 1} {
			if got, want := h.Age(time.Duration(at)*unit), time.Duration(units)*unit; got != want {
				t.Errorf("%s: age at %d is %v, want %v", name, at, got, want)
			}
		}
		if ended, done := h.Count(5*unit, 9*unit); ended != 2 || done != 1 {
			t.Errorf("%s: %d ended and %d done, want 2 and 1", name, ended, done)
		}
		if first, second := h.LongestEnded(0, 6*unit), h.LongestEnded(6*unit, 20*unit); first != 4*unit || second != 2*unit {
			t.Errorf("%s: messages ended at ages of up to %v, then %v", name, first, second)
		}
		if early, late := h.MaxAge(10*unit), h.MaxAge(20*unit); early != 4*unit || late != 11*unit {
			t.Errorf("%s: maximum ages %v and %v", name, early, late)
		}
	}
}

func TestHistory_levelRate(t *testing.T) {
	t.Parallel()
	h := NewHistory()
	for i := range 100 { // one instance works alone for the first 10 s
		h.Done(0, time.Duration(100*i)*time.Millisecond)
	}
	for i := range 200 {
		h.Done(0, 10*time.Second+time.Duration(10*i)*time.Millisecond)
	}
	h.Done(0, time.Minute) // after a retry
	if got := h.LevelRate(10*time.Second, time.Minute, true); got == nil || *got < 99 || *got > 101 {
		t.Errorf("with all instances: %v, want 100", got)
	}
	if got := h.LevelRate(12*time.Second, time.Minute, true); got != nil {
		t.Errorf("a backlog that drained before all were ready has the rate %v", *got)
	}
	if got := h.LevelRate(20*time.Second, 40*time.Second, false); got == nil || *got != 0 {
		t.Errorf("a stall: %v, want 0", got)
	}
}

package storm

import (
	"testing"
	"time"

	"spillway/internal/event"
)

func TestMeter(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	m := NewMeter(250 * ms)
	retry := func(n int, returnsAt time.Duration) {
		for range n {
			m.Retried(event.Retried{At: returnsAt - 100*ms, Delay: 100 * ms})
		}
	}
	check := func(what string, got Rates, want float64) {
		t.Helper()
		if got.Unsmoothed != want {
			t.Errorf("%s = %v returns/s, want %v", what, got, want)
		}
	}
	retry(2, 300*ms)
	retry(3, 600*ms)
	retry(5, 2100*ms)
	retry(99, time.Minute) // still in its tier when the run ends
	check("open bin", m.Poll(400*ms), 0)
	check("highest of two bins", m.Poll(1000*ms), 12)
	check("no new returns", m.Poll(1100*ms), 0)
	retry(1, 600*ms)
	check("late event", m.Poll(1200*ms), 16)
	check("flush", m.Flush(2150*ms), 20)
	check("peak", m.Peak(), 20)

	m.Poll(time.Hour)
	if len(m.counts) != 0 {
		t.Errorf("%d old bins are kept, want none", len(m.counts))
	}
}

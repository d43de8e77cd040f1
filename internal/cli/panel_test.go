package cli

import (
	"strings"
	"testing"
	"time"

	"spillway/internal/observe/ledger"
	"spillway/internal/run"
)

func TestPanel_fitsStandardTerminal(t *testing.T) {
	t.Parallel()
	full := run.Progress{
		Phase: "warm-up", Elapsed: 9*time.Minute + 59*time.Second, Planned: time.Hour, Interval: time.Second, Breaker: "half-open",
		Counts: ledger.Counts{Offered: 99_999, Confirmed: 99_999, Delivered: 99_999, Applied: 99_999, Parked: 9_999_999},
		View:   ledger.View{Unsettled: 599 * time.Second, Work: 599 * time.Second, Retry: 599 * time.Second, Backlog: 9_999_999, Held: 65_535, RetryDebt: 9_999_999},
	}
	for _, l := range panelLines(full) {
		if len(l) > defaultWidth {
			t.Errorf("%d characters: %s", len(l), l)
		}
	}
	if got := truncate("äöü", 2); got != "äö" {
		t.Errorf("cut to %q", got)
	}
}

// The service works, but does not report its effects.
func TestPanel_doesNotShowUnreportedEffectsAsZero(t *testing.T) {
	t.Parallel()
	for unchecked, want := range map[bool]string{false: "confirmed 300/s applied 0/s", true: "confirmed 300/s applied -/s"} {
		s := run.Progress{Interval: time.Second, Counts: ledger.Counts{Confirmed: 300}, Unchecked: unchecked}
		if got := pipeLine(s); !strings.Contains(got, want) {
			t.Errorf("unchecked %v: %q, want %q in it", unchecked, got, want)
		}
	}
}

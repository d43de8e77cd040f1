package console

import (
	"bytes"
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
	if got := truncateToColumns("äöü", 2); got != "äö" {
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

func TestPanel_showsUIAddress(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	p := &Panel{out: &out, terminal: true, pageURL: "http://127.0.0.1:1/token/"}
	p.drawState(run.Progress{})
	if !strings.Contains(out.String(), "  live page http://127.0.0.1:1/token/\n") {
		t.Errorf("the panel is\n%s", out.String())
	}
}

func TestPanel_pipeGetsLinePerIntervalAndPhase(t *testing.T) {
	t.Parallel()
	for everySecond, want := range map[bool]int{false: 4, true: 25} {
		var out bytes.Buffer
		p := &Panel{out: &out}
		p.everySecond.Store(everySecond)
		for second := range 25 {
			s := run.Progress{Elapsed: time.Duration(second) * time.Second, Phase: "load"}
			if second > 22 {
				s.Phase = "drain"
			}
			p.drawState(s)
		}
		if got := strings.Count(out.String(), "\n"); got != want {
			t.Errorf("every second %v: %d lines, want %d:\n%s", everySecond, got, want, &out)
		}
	}
}

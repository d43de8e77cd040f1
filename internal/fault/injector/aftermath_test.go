package injector

import (
	"slices"
	"testing"
	"time"

	"spillway/internal/lifecycle"
	"spillway/internal/observe/ledger"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// countedLinks reports a number of reconnects that the test sets.
type countedLinks struct {
	Links
	reconnects int64
}

func (l *countedLinks) Reconnects() int64 { return l.reconnects }

// observedRunner returns a runner that has sampled 1,000 s of a run, once a second.
func observedRunner(age func(second int) int, reconnectsAt ...int) *Runner {
	r := of(&profile.Profile{Faults: []profile.Fault{{}}})
	links := &countedLinks{}
	r.Links = links
	for second := range 1000 {
		if slices.Contains(reconnectsAt, second) {
			links.reconnects += 2
		}
		r.ObserveView(ledger.View{At: time.Duration(second) * time.Second, Unsettled: time.Duration(age(second)) * time.Second})
	}
	return r
}

func TestReportAftermath_countsReconnectsAfterTheFault(t *testing.T) {
	t.Parallel()
	faults := []result.Fault{
		{Kind: "restart", StartSeconds: 10, EndSeconds: 20, Evidence: result.Evidence{"reconnects": 0}},
		{Kind: "outage", StartSeconds: 21, EndSeconds: 24, Evidence: result.Evidence{}},
		{Kind: "kill", StartSeconds: 25, EndSeconds: 30, Evidence: result.Evidence{"reconnects": 0}},
	}
	observedRunner(func(int) int { return 0 }, 5, 21, 22, 31, 500).reportAftermath(&lifecycle.Facts{}, &result.Result{Faults: faults})
	if faults[0].Evidence["reconnects"] != 4 || len(faults[1].Evidence) != 0 || faults[2].Evidence["reconnects"] != 2 {
		t.Errorf("got %+v, want 4 reconnects of the restart, 2 of the kill, and no count for the outage", faults)
	}
}

func TestReportAftermath_findsTheFaultOfTheOldestMessage(t *testing.T) {
	t.Parallel()
	res := &result.Result{Faults: []result.Fault{
		{Kind: "all run", StartSeconds: 0, EndSeconds: 1000},
		{Kind: "before", StartSeconds: 95, EndSeconds: 99},
		{Kind: "outage", StartSeconds: 100, EndSeconds: 460},
		{Kind: "after", StartSeconds: 470, EndSeconds: 475},
	}}
	waitsFrom97To480 := func(second int) int {
		if second < 97 || second > 480 {
			return 0
		}
		return second - 97
	}
	observedRunner(waitsFrom97To480).reportAftermath(&lifecycle.Facts{}, res)
	if worst := result.FaultsWorstFirst(res)[0]; worst.Kind != "outage" || *worst.OldestAgeSeconds != 383 {
		t.Errorf("the worst fault is %q with an age of %v s, want the outage with 383 s", worst.Kind, *worst.OldestAgeSeconds)
	}
}

func TestReportAftermath_givesTheRunsHighestAgeToItsOnlyCause(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		secondWait int
		want       float64
	}{"one cause": {5, 10.5}, "two causes": {10, 10}} {
		res := &result.Result{Faults: []result.Fault{{StartSeconds: 100, EndSeconds: 110}, {StartSeconds: 200, EndSeconds: 210}}}
		res.OldestAge.Unsettled = &result.Age{Max: 10.5}
		res.Process.ProbeGapMaxSeconds = new(1.0)
		age := func(second int) int {
			if wait := second % 100; (second/100 == 1 && wait <= 10) || (second/100 == 2 && wait <= row.secondWait) {
				return wait
			}
			return 0
		}
		observedRunner(age).reportAftermath(&lifecycle.Facts{}, res)
		if first, second := *res.Faults[0].OldestAgeSeconds, *res.Faults[1].OldestAgeSeconds; first != row.want || second != float64(row.secondWait) {
			t.Errorf("%s: the ages are %v and %v s, want %v and %d s", name, first, second, row.want, row.secondWait)
		}
	}
}

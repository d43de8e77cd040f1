package workergroup

import (
	"encoding/gob"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/event"
	"spillway/internal/profile"
)

func TestWorkerConfig_splitsEvenly(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ workers, processes int }{{1, 1}, {2, 2}, {5, 2}, {7, 3}, {256, 64}} {
		s := WorkerConfig{Workers: profile.Workers{Count: row.workers, RateLimit: 100}}
		first, rate := 0, 0.0
		for _, part := range s.split(row.processes) {
			if n := part.Workers.Count; part.First != first || n < row.workers/row.processes || n > row.workers/row.processes+1 {
				t.Errorf("%d workers over %d processes: %d from number %d", row.workers, row.processes, n, part.First)
			}
			first += part.Workers.Count
			rate += part.Workers.RateLimit
		}
		if first != row.workers || rate < 99.999 || rate > 100.001 {
			t.Errorf("%d workers over %d processes are %d in all, with a rate limit of %v", row.workers, row.processes, first, rate)
		}
	}
}

func TestClockOrigin_joinKeepsTime(t *testing.T) {
	t.Parallel()
	base := event.NewClock()
	joined := clockOriginOf(base).newClock()
	before := base.Now()
	now := joined.Now()
	if after := base.Now(); now < before-time.Millisecond || now > after+time.Millisecond {
		t.Errorf("%v, and by the other clock between %v and %v", now, before, after)
	}
	if apart := joined.Start().Sub(base.Start()); apart.Abs() > time.Millisecond {
		t.Errorf("starts %v apart", apart)
	}
}

func TestProcesses_adoptClock(t *testing.T) {
	t.Parallel()
	base := event.NewClock()
	theirs := clockOriginOf(base).newClock()
	start := time.Now().Add(-time.Hour)
	base.Restart(start, start)

	in, out := io.Pipe()
	there := &process{commands: gob.NewEncoder(out), clockSet: make(chan struct{}), exited: make(chan struct{})}
	p := &Processes{deps: Deps{Base: base}, slots: []*slot{{current: there}, {}}}
	go func() {
		var o command
		if err := gob.NewDecoder(in).Decode(&o); err != nil || o.Clock == nil {
			t.Errorf("command %+v (%v), want a clock", o, err)
			close(there.exited)
			return
		}
		theirs.Restart(o.Clock.localStart(), o.Clock.Wall)
		p.handleReport(p.slots[0], there, &report{ClockSet: true})
	}()
	p.SyncClocks(t.Context())
	for who, joined := range map[string]*event.Clock{"a process": theirs, "one that comes later": p.slots[1].task.ClockOrigin.newClock()} {
		if apart := joined.Start().Sub(base.Start()); apart.Abs() > time.Millisecond || joined.Micros(0) != base.Micros(0) {
			t.Errorf("%s: starts %v apart", who, apart)
		}
	}
}

// The due time decides whether a message belongs to the warm-up, and the first measured message is
// due exactly when the warm-up ends.
func TestClockOrigin_preservesDueTimes(t *testing.T) {
	t.Parallel()
	const due = 1500 * time.Millisecond
	for range 1000 {
		base := event.NewClock()
		if got := clockOriginOf(base).newClock().FromMicros(base.Micros(due)); got != due {
			t.Fatalf("due after %v here, after %v in the other process", due, got)
		}
	}
}

func TestDeliveryLimit(t *testing.T) {
	t.Parallel()
	for want, of := range map[int]profile.Topology{
		8: {Declare: "policy", DeliveryLimit: 8, DeliveryLimitTo: "parking"},
		0: {Declare: "policy", DeliveryLimit: -1, DeliveryLimitTo: "parking"},
	} {
		if got := deliveryLimit(&of); got != want {
			t.Errorf("%+v: %d, want %d", of, got, want)
		}
		of.Declare = "none" // a predeclared queue has its own limit
		if got := deliveryLimit(&of); got != 0 {
			t.Errorf("%+v: %d, want none", of, got)
		}
	}
	if got := deliveryLimit(&profile.Topology{Declare: "policy", DeliveryLimit: 2, DeliveryLimitTo: "retry"}); got != 0 {
		t.Errorf("a limit that leads into a tier parks after %d", got)
	}
}

func TestSilence_ignoresNormalGaps(t *testing.T) {
	t.Parallel()
	const reportedAt = 3 * time.Second
	for since, want := range map[time.Duration]time.Duration{
		0: 0, statusEvery: 0, 2 * statusEvery: 0, 8 * time.Second: 8 * time.Second,
	} {
		if got := silence(reportedAt, reportedAt+since); got != want {
			t.Errorf("%v after the last report: silent for %v, want %v", since, got, want)
		}
	}
}

func TestFreeze_waitsUntilConsuming(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, starting := &slot{}, &process{}
		go func() {
			time.Sleep(time.Second)
			s.mu.Lock()
			s.current = starting
			starting.reportedAt.Store(1) // as at every start
			s.mu.Unlock()
			time.Sleep(time.Second)
			links := processLinks{process: starting}
			links.ConnChanged(event.ConnState{Role: "worker", Why: "connection refused"})
			links.ConnChanged(event.ConnState{Role: "republisher"})
			time.Sleep(time.Second)
			links.ConnChanged(event.ConnState{Role: "worker"})
		}()
		began := time.Now()
		if c := s.awaitConsuming(t.Context()); c != starting || time.Since(began) < 3*time.Second {
			t.Errorf("the process is %p after %v, want %p as soon as one of its workers has a connection", c, time.Since(began), starting)
		}
		if c := (&slot{}).awaitConsuming(t.Context()); c != nil {
			t.Errorf("a slot without a process has %p", c)
		}
	})
}

func TestFreeze_lastsUntilLastRelease(t *testing.T) {
	t.Parallel()
	cmd := exec.Command("sleep", "1000")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	working := &process{cmd: cmd}
	working.consuming.Store(true)
	p := &Processes{slots: []*slot{{current: working}}}
	var releases []func() error
	for range 2 {
		_, release, err := p.Freeze(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		releases = append(releases, release)
	}
	standsStill := func() bool {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", cmd.Process.Pid))
		if err != nil {
			t.Fatal(err)
		}
		return strings.Contains(string(text), ") T ")
	}
	for deadline := time.Now().Add(time.Minute); !standsStill(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("it was not frozen")
		}
	}
	for i, want := range []bool{true, false} {
		if err := releases[i](); err != nil || standsStill() != want {
			t.Errorf("after %d of 2 releases, suspended: %v, want %v; %v", i+1, !want, want, err)
		}
	}
}

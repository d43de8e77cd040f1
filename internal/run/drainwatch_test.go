package run

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/event"
	"spillway/internal/observe/ledger"
	"spillway/internal/result"
)

// drainOf drains one confirmed message that is applied after appliedAt, if that is positive. Until
// then, queued messages are ready and the broker reports what timer returns.
func drainOf(t *testing.T, w *drainWatch, queued int, appliedAt time.Duration) (took time.Duration, d *result.Drain) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		clock, messages := event.NewClock(), ledger.New(nil, 0, 0)
		messages.Arrived(event.Arrival{})
		messages.Settled(event.Settled{Outcome: broker.Confirmed, Final: true})
		if appliedAt > 0 {
			defer time.AfterFunc(appliedAt, func() { messages.Handled(event.Handled{Attempt: 1, Finished: clock.Now(), Result: event.Applied}) }).Stop()
		}
		missing := func(context.Context) int { return int(1 - messages.Counts().Applied) }
		drainer := drainer{now: clock.Now, messageLog: messages, workersExited: new(atomic.Bool), watch: w, missing: missing, announceWait: func() {},
			ready: func(ctx context.Context) (int, error) { return queued * missing(ctx), nil }}
		status, _ := drainer.await(t.Context())
		took, d = clock.Now().Truncate(time.Second), w.result(clock.Now(), status != ledger.Draining)
	})
	return took, d
}

func TestDrain_waitsOutTimeoutBeforeLoss(t *testing.T) {
	t.Parallel()
	for appliedAt, want := range map[time.Duration]time.Duration{20 * time.Second: 20 * time.Second, 0: time.Minute} {
		if took, d := drainOf(t, &drainWatch{timeout: time.Minute}, 0, appliedAt); took != want || !d.Completed {
			t.Errorf("applied after %v: the drain took %v, want %v: %+v", appliedAt, took, want, d)
		}
	}
}

func TestDrain_announcesWaitForMissingMessages(t *testing.T) {
	t.Parallel()
	for timeout, want := range map[time.Duration]bool{result.StallTime - time.Second: false, time.Minute: true} {
		synctest.Test(t, func(t *testing.T) {
			announced := false
			d := drainer{
				now: event.NewClock().Now, messageLog: ledger.New(nil, 0, 0), workersExited: new(atomic.Bool), watch: &drainWatch{timeout: timeout},
				missing: func(context.Context) int { return 1 }, ready: func(context.Context) (int, error) { return 0, nil },
				announceWait: func() { announced = true },
			}
			d.await(t.Context())
			if announced != want {
				t.Errorf("with a timeout of %v: announced %t", timeout, announced)
			}
		})
	}
}

func TestDrain_waitsOutBrokerTimers(t *testing.T) {
	t.Parallel()
	const never = 0
	hidden := func(hold time.Duration) admin.Progress { return admin.Progress{Timer: "timer", Hold: hold, Hidden: 1} }
	for name, row := range map[string]struct {
		progress        admin.Progress
		mayExtend       bool
		appliedAt, took time.Duration
		needed          string
		waiting         int64
	}{
		"a visibility timeout is waited out": {hidden(40 * time.Second), true, 41 * time.Second, 41 * time.Second, "", 0},
		"the user's timeout is not exceeded": {hidden(40 * time.Second), false, 41 * time.Second, 30 * time.Second, "57s", 0},
		"a hidden message waits for a retry": {hidden(40 * time.Second), true, never, 57 * time.Second, "", 0},
		"an hour is not waited for":          {hidden(time.Hour), true, never, 30 * time.Second, "3617s", 0},
		"a rebalance is waited out":          {admin.Progress{Timer: "timer", Paused: true}, true, 45 * time.Second, 45 * time.Second, "", 0},
		"but not for ever":                   {admin.Progress{Timer: "timer", Paused: true}, true, never, 330 * time.Second, "375s", 1},
		"nor beyond the user's timeout":      {admin.Progress{Timer: "timer", Paused: true}, false, never, 30 * time.Second, "75s", 1},
		"a ready message waits for no timer": {admin.Progress{Timer: "timer", Hold: time.Minute}, true, never, 30 * time.Second, "", 1},
	} {
		w := &drainWatch{timeout: 30 * time.Second, mayExtend: row.mayExtend, timer: func(context.Context) (admin.Progress, error) { return row.progress, nil }}
		took, d := drainOf(t, w, 1, row.appliedAt)
		if why := d.Shortfall().Message(); took != row.took || d.Waiting != row.waiting || (why == "") != (row.needed == "") || !strings.Contains(why, row.needed) {
			t.Errorf("%s: took %v with %+v, %q; want %v and %q", name, took, d, why, row.took, row.needed)
		}
	}
}

func TestDrain_goesOnWhileDistinctMessagesAreFinished(t *testing.T) {
	t.Parallel()
	const timeout = 30 * time.Second
	for name, row := range map[string]struct {
		awaitsProgress bool
		stallsAt, took time.Duration
	}{
		"the user's timeout is kept":         {false, time.Hour, timeout},
		"an early stall costs nothing":       {true, 5 * time.Second, timeout},
		"a stall at the timeout costs 10 s":  {true, timeout, 40 * time.Second},
		"a slow service gets the time":       {true, 100 * time.Second, 110 * time.Second},
		"but not for ever":                   {true, time.Hour, 330 * time.Second},
		"a service that only loops does not": {true, 0, timeout},
	} {
		w := &drainWatch{timeout: timeout, awaitsProgress: row.awaitsProgress}
		var at time.Duration
		for ; at < w.deadline(); at += timerPoll {
			applied := int64(min(at, row.stallsAt) / time.Second)
			state := &ledger.DrainState{View: ledger.View{At: at, Backlog: int(1000 - applied)}, Ready: int(1000 - applied)}
			w.observe(t.Context(), state, ledger.Counts{Applied: applied, Delivered: int64(at), Retried: int64(at)})
		}
		if at != row.took {
			t.Errorf("%s: the drain took %v, want %v", name, at, row.took)
		}
	}
}

// A busy database can show the last commits only when the drain ends.
func TestDrain_lateCommitsDoNotHideARetryDelay(t *testing.T) {
	t.Parallel()
	const timeout = 4 * time.Second
	for name, row := range map[string]struct {
		end      ledger.View
		tooShort bool
	}{
		"all that remain wait for a retry":      {ledger.View{At: timeout, RetryDebt: 10}, true},
		"one is ready, so the service was slow": {ledger.View{At: timeout, RetryDebt: 10, Backlog: 1}, false},
		"the hidden ones are being handled":     {ledger.View{At: timeout, Held: 10}, false},
	} {
		w := &drainWatch{timeout: timeout, timer: func(context.Context) (admin.Progress, error) {
			return admin.Progress{Timer: "timer", Hold: time.Minute, Hidden: 10}, nil
		}}
		for at := time.Duration(0); at < timeout; at += timerPoll {
			w.observe(t.Context(), &ledger.DrainState{View: ledger.View{At: at, Backlog: 100}}, ledger.Counts{})
		}
		w.observe(t.Context(), &ledger.DrainState{View: row.end}, ledger.Counts{Applied: int64(100 - row.end.Unresolved())})
		if d := w.result(timeout, false); d.TooShort() != row.tooShort || d.IdleSeconds != 0 {
			t.Errorf("%s: %+v; want no idle time, and too short: %t", name, d, row.tooShort)
		}
	}
}

func TestDrain_stallOfAServerIsNotIdleTime(t *testing.T) {
	t.Parallel()
	var polls int
	for name, row := range map[string]struct {
		timer   func(context.Context) (admin.Progress, error)
		stalled bool
		why     string
	}{
		"no stall": {func(context.Context) (admin.Progress, error) { return admin.Progress{}, nil }, true, ""},
		"the broker does not respond": {func(ctx context.Context) (admin.Progress, error) {
			<-ctx.Done()
			return admin.Progress{}, ctx.Err()
		}, false, ""},
		"the database has just recovered": {func(context.Context) (admin.Progress, error) {
			if polls++; polls < 20 {
				return admin.Progress{Timer: "a stall", Paused: true}, nil
			}
			return admin.Progress{Timer: "the ack wait"}, nil
		}, false, "did not outlast a stall"},
	} {
		_, d := drainOf(t, &drainWatch{timeout: 8 * time.Second, timer: row.timer}, 1, 0)
		if d.IdleSeconds >= result.StallTime.Seconds() != row.stalled || !strings.Contains(d.Shortfall().Message(), row.why) {
			t.Errorf("%s: %+v, %q", name, d, d.Shortfall().Message())
		}
	}
}

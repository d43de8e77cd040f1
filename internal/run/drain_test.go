package run

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/observe/ledger"
)

// A message that has just left a retry tier is in no queue and has caused no event. It must not
// count as lost.
func TestDrainer_resetsIdleTime(t *testing.T) {
	t.Parallel()
	var (
		now   time.Duration
		ready int
	)
	messageLog := ledger.New(nil, 0, 0)
	messageLog.Arrived(event.Arrival{})
	messageLog.Settled(event.Settled{Outcome: broker.Confirmed, Final: true}) // never delivered
	p := drainer{now: func() time.Duration { return now }, messageLog: messageLog, ready: func(context.Context) (int, error) { return ready, nil }}
	for _, step := range []struct {
		what string
		at   time.Duration
		do   func()
		want time.Duration
	}{
		{"nothing moves, a tier is full", 5 * time.Second, func() { ready = 3 }, 0},
		{"the tier is still full", 9 * time.Second, func() {}, 0},
		{"the tier is empty", 10 * time.Second, func() { ready = 0 }, time.Second},
		{"a delivery of a foreign message", 11 * time.Second, func() { messageLog.Delivered(event.Delivered{Seq: -1}) }, 0},
		{"an ack", 12 * time.Second, func() { messageLog.Acked(1, 0) }, 0},
		{"no more progress", 15 * time.Second, func() {}, 3 * time.Second},
	} {
		now = step.at
		step.do()
		if got := p.poll(t.Context()); got.IdleFor != step.want {
			t.Errorf("%s: idle for %v, want %v", step.what, got.IdleFor, step.want)
		}
	}
	if signs := p.poll(t.Context()); signs.Status() != ledger.Silent {
		t.Errorf("%+v: the drain continues, although the message will never be reported", signs)
	}
}

// The drain's deadline can cut its last poll short, while the broker still holds duplicates.
func TestDrainer_takesNoFailedPollForEmptyQueues(t *testing.T) {
	t.Parallel()
	var failure error
	d := drainer{now: func() time.Duration { return 0 }, messageLog: ledger.New(nil, 0, 0), ready: func(context.Context) (int, error) { return 0, failure }}
	for want, err := range map[ledger.DrainStatus]error{ledger.Draining: context.DeadlineExceeded, ledger.Drained: nil} {
		failure = err
		if got, _ := d.step(t.Context()); got != want {
			t.Errorf("status %d after a poll that returned %v, want %d", got, err, want)
		}
	}
}

func TestDrainer_endsSoonAfterLastMessage(t *testing.T) {
	t.Parallel()
	for last, within := range map[time.Duration]time.Duration{0: 0, 20 * time.Millisecond: drainPollShort, time.Second: 100 * time.Millisecond, time.Minute: drainPollLong} {
		synctest.Test(t, func(t *testing.T) {
			base, messageLog := event.NewClock(), ledger.New(nil, 0, 0)
			messageLog.Arrived(event.Arrival{})
			messageLog.Settled(event.Settled{Outcome: broker.Confirmed, Final: true})
			messageLog.Delivered(event.Delivered{Attempt: 1})
			time.AfterFunc(last, func() { messageLog.Handled(event.Handled{Attempt: 1, Finished: base.Now(), Result: event.Applied}) })
			synctest.Wait()
			p := drainer{now: base.Now, messageLog: messageLog, workersExited: new(atomic.Bool), ready: func(context.Context) (int, error) { return 0, nil }}
			ending, _ := p.await(t.Context())
			if ended := base.Now(); ending != ledger.Drained || ended < last || ended > last+within {
				t.Errorf("%v ended with %v after %v, want it settled within %v", last, ending, ended, within)
			}
		})
	}
}

// The message was held by a worker that died, so for a moment it is in no queue.
func TestDrainer_endsWithoutWorkers(t *testing.T) {
	t.Parallel()
	for ready, want := range map[int]ledger.DrainStatus{1: ledger.Draining, 0: ledger.Silent} {
		synctest.Test(t, func(t *testing.T) {
			base, messageLog := event.NewClock(), ledger.New(nil, 0, 0)
			messageLog.Arrived(event.Arrival{})
			messageLog.Settled(event.Settled{Outcome: broker.Confirmed, Final: true})
			var unattended atomic.Bool
			unattended.Store(true)
			p := drainer{now: base.Now, messageLog: messageLog, workersExited: &unattended, ready: func(context.Context) (int, error) {
				if base.Now() < time.Second {
					return 0, nil
				}
				return ready, nil
			}}
			ending, _ := p.await(t.Context())
			if took := base.Now(); ending != want || took > ledger.MinGracePeriod+time.Second {
				t.Errorf("with %d at the broker it ended with %v after %v, want %v", ready, ending, took, want)
			}
		})
	}
}

func TestEndingAtTimeout_ignoresDiscardedMessages(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		signs ledger.DrainState
		want  ledger.DrainStatus
	}{
		"discarded":           {ledger.DrainState{View: ledger.View{Unreported: 5}, IdleFor: time.Second}, ledger.Silent},
		"results keep coming": {ledger.DrainState{View: ledger.View{Unreported: 5}}, ledger.Draining},
		"some are held":       {ledger.DrainState{View: ledger.View{Unreported: 5, Held: 1}, IdleFor: time.Second}, ledger.Draining},
		"some are not seen":   {ledger.DrainState{View: ledger.View{Backlog: 5}, IdleFor: time.Second}, ledger.Draining},
	} {
		row.signs.View.GracePeriod = ledger.MinGracePeriod
		if got := statusAtTimeout(&row.signs); got != row.want {
			t.Errorf("%s: %v, want %v", name, got, row.want)
		}
	}
}

func TestDrainer_timeEndsWithLastMessage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		base, messageLog := event.NewClock(), ledger.New(nil, 0, 0)
		messageLog.Arrived(event.Arrival{})
		messageLog.Settled(event.Settled{Outcome: broker.Confirmed, Final: true})
		time.AfterFunc(3*time.Second, func() { messageLog.Handled(event.Handled{Attempt: 1, Result: event.Applied, Finished: base.Now()}) })
		slowPoll := func(ctx context.Context) (int, error) {
			broker.Wait(ctx, 2*time.Second)
			return 0, nil
		}

		d := drainer{now: base.Now, messageLog: messageLog, ready: slowPoll, workersExited: new(atomic.Bool)}
		if d.secondsSince(0) != nil {
			t.Error("it has a time before any message has finished")
		}
		d.await(t.Context())
		if got := *d.secondsSince(time.Second); got != 2 || base.Now() < 4*time.Second {
			t.Errorf("a drain of %v s, whose polls ended at %v; want 2 s", got, base.Now())
		}
	})
}

package completion

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/testutil/must"
)

// fakeDone is a Done whose polls call a function.
type fakeDone struct {
	Done
	poll func(ctx context.Context) ([]Row, error)
}

func (d *fakeDone) Poll(ctx context.Context, _ bool) ([]Row, error) { return d.poll(ctx) }
func (*fakeDone) Close()                                            {}

// workTotals sums the work events.
type workTotals struct {
	event.NopWork
	applied atomic.Int64
}

func (s *workTotals) Handled(event.Handled) { s.applied.Add(1) }

// watcherWith returns a watcher that has observed the given number of messages.
func watcherWith(messages int64, cfg WatcherConfig) *Watcher {
	cfg.Base, cfg.Plan = event.NewClock(), &topology.Plan{Work: "work"}
	w := NewWatcher(cfg)
	for seq := range messages {
		w.Arrived(event.Arrival{Seq: seq})
	}
	return w
}

func TestWatcher_pollsSoonAfterStall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		polls, totals := 0, &workTotals{}
		w := watcherWith(1, WatcherConfig{
			Observer: totals,
			Done: &fakeDone{poll: func(context.Context) ([]Row, error) {
				if polls++; polls == 1 {
					time.Sleep(PollTimeout)
					return nil, errBrokerDown
				}
				return []Row{{Seq: 0, At: time.Now()}}, nil
			}},
		})
		must.Do(t, w.Start(t.Context()))
		defer w.Close()
		time.Sleep(2*PollTimeout + time.Second)
		if totals.applied.Load() != 1 {
			t.Errorf("%d looks, and what is done was not seen within a second of the pause", polls)
		}
	})
}

func TestWatcher_pollSoonKeepsThePauseAfterASlowPoll(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const took = 10 * time.Millisecond
		polled := make(chan time.Time, 10)
		w := watcherWith(1, WatcherConfig{
			Observer: &workTotals{},
			Done: &fakeDone{poll: func(context.Context) ([]Row, error) {
				polled <- time.Now()
				time.Sleep(took)
				return nil, nil
			}},
		})
		must.Do(t, w.Start(t.Context()))
		defer w.Close()
		previous := <-polled
		w.PollSoon()
		for _, want := range []time.Duration{took + PauseAfter(took), took + pollInterval} {
			next := <-polled
			if got := next.Sub(previous); got != want {
				t.Errorf("%v between two polls, want %v", got, want)
			}
			previous = next
		}
	})
}

func TestWatcher_awaitsRestOfStoredMessage(t *testing.T) {
	t.Parallel()
	clock := event.NewClock()
	w := &timekeeper{cfg: &WatcherConfig{Base: clock, AwaitsOtherWrites: func(seq int64) bool { return seq == 1 }}}
	for _, row := range []struct {
		Row
		last, want bool
	}{{Row{Seq: 1, Partial: true}, false, true}, {Row{Seq: 1, Partial: true}, true, false}, {Row{Seq: 1}, false, false}, {Row{Seq: 2, Partial: true}, false, false}} {
		row.At = clock.Start()
		if got := w.postponed(&observation{Row: row.Row, fromCommit: true}, &message{}, time.Minute, row.last); got != row.want {
			t.Errorf("%+v: postponed is %v", row, got)
		}
	}
}

var errBrokerDown = errors.New("the broker is away")

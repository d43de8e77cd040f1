package service

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/testutil/must"
)

// told is a source that says at each look what look returns.
type told struct {
	Done
	look func(ctx context.Context) ([]Row, error)
}

func (d *told) Look(ctx context.Context, _ bool) ([]Row, error) { return d.look(ctx) }
func (*told) Close()                                            {}

// sums is what a run hears of its work.
type sums struct {
	event.NopWork
	applied atomic.Int64
}

func (s *sums) Handled(event.Handled) { s.applied.Add(1) }

// watched is a watcher that has heard of so many messages.
func watched(messages int64, cfg WatcherConfig) *Watcher {
	cfg.Base, cfg.Plan = event.NewClock(), &topology.Plan{Work: "work"}
	w := NewWatcher(cfg)
	for seq := range messages {
		w.Arrived(event.Arrival{Seq: seq})
	}
	return w
}

func TestAWatcherLooksAgainSoonAfterAServerStoodStill(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		looks, heard := 0, &sums{}
		w := watched(1, WatcherConfig{
			Observer: heard,
			Done: &told{look: func(context.Context) ([]Row, error) {
				if looks++; looks == 1 {
					time.Sleep(lookTimeout)
					return nil, errAway
				}
				return []Row{{Seq: 0, At: time.Now()}}, nil
			}},
		})
		must.Do(t, w.Start(t.Context()))
		defer w.Close()
		time.Sleep(2*lookTimeout + time.Second)
		if heard.applied.Load() != 1 {
			t.Errorf("%d looks, and what is done was not seen within a second of the pause", looks)
		}
	})
}

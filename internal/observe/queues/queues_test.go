package queues

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/observe/ledger"
)

var errBrokerDown = errors.New("the broker is away")

// countingBroker reports only queue depths.
type countingBroker struct {
	ready   map[string]int
	unacked int
	err     error
}

func (c *countingBroker) Depth(_ context.Context, queue string) (admin.Depth, error) {
	return admin.Depth{Ready: c.ready[queue]}, c.err
}

func (c *countingBroker) Unacked(context.Context, string) (int, error) {
	return c.unacked, c.err
}

// peekableBroker also supports peeking into the parking queue.
type peekableBroker struct {
	countingBroker
	lying []admin.Stored
	peek  error
	peeks int
}

func (n *peekableBroker) Peek(context.Context, string) ([]admin.Stored, error) {
	n.peeks++
	return n.lying, n.peek
}

// park puts messages into the queue.
func (n *peekableBroker) park(run string, sequences ...int64) {
	for _, seq := range sequences {
		n.lying = append(n.lying, admin.Stored{Seq: envelope.NoSeq, MessageID: envelope.Identity{Run: run, Seq: seq}.MessageID(time.Now())})
	}
	n.ready["lot"] = len(n.lying)
}

// queuesRecorder records what Queues reports.
type queuesRecorder struct {
	event.NopWork
	parked []int64
	where  ledger.QueueDepths
}

func (h *queuesRecorder) Parked(e event.Parked) { h.parked = append(h.parked, e.Seq) }

func watching(site *peekableBroker) (*Queues, *queuesRecorder) {
	h := &queuesRecorder{}
	return New(Config{
		Run: "r", Base: event.NewClock(), Observer: h, SetDepths: func(_ time.Duration, w ledger.QueueDepths) { h.where = w }, Stats: site, Peek: site.Peek,
		Plan: &topology.Plan{Work: "work", Parking: "lot", Tiers: []topology.Tier{{Name: "5s", Queues: []topology.TierQueue{{Queue: "a"}, {Queue: "b"}}}}},
	}), h
}

func (h *queuesRecorder) expect(t *testing.T, what string, depths string, parked ...int64) {
	t.Helper()
	if got := fmt.Sprint(h.where); got != depths || !slices.Equal(h.parked, parked) {
		t.Errorf("%s: %s, parked %v, want %s, %v", what, got, h.parked, depths, parked)
	}
}

func TestQueues_identifiesParkedByPeek(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		site := &peekableBroker{countingBroker: countingBroker{ready: map[string]int{"work": 4, "a": 1, "b": 2}, unacked: 5}}
		q, totals := watching(site)
		q.poll(t.Context())
		totals.expect(t, "nothing was parked", "{4 5 map[5s:3] 0 false}")
		site.park("r", 7, 3)
		site.park("another run", 1)
		q.poll(t.Context())
		totals.expect(t, "two were, and one of somebody else's", "{4 5 map[5s:3] 0 false}", 7, 3)
		site.park("r", 3, 8)
		q.poll(t.Context())
		q.poll(t.Context())
		totals.expect(t, "one of them came twice", "{4 5 map[5s:3] 0 false}", 7, 3, 8)
		if site.peeks != 2 {
			t.Errorf("%d looks, want one each time that something came", site.peeks)
		}
		site.err = errBrokerDown
		q.poll(t.Context())
		totals.expect(t, "the broker is away", "{4 5 map[5s:3] 0 false}", 7, 3, 8)
	})
}

func TestQueues_countsParkedWithoutPeek(t *testing.T) {
	t.Parallel()
	const nobody = envelope.NoSeq
	for name, site := range map[string]*peekableBroker{
		"an old broker":                      {peek: errors.ErrUnsupported},
		"a broker that always breaks it off": {peek: errBrokerDown},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { // a poll takes no time here, so no pause follows
				site.ready = map[string]int{}
				q, totals := watching(site)
				site.park("r", 1, 2)
				for range 1 + maxFailedPeeks {
					q.poll(t.Context())
				}
				totals.expect(t, "two were parked", "{0 0 map[5s:0] 2 false}", nobody, nobody)
				site.ready["lot"] = 1
				q.poll(t.Context())
				site.ready["lot"] = 2
				q.poll(t.Context())
				totals.expect(t, "one has expired, and another came", "{0 0 map[5s:0] 3 false}", nobody, nobody, nobody)
			})
		})
	}
}

package service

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
	"spillway/internal/measure/ledger"
)

var errAway = errors.New("the broker is away")

// counts is a broker that knows no names.
type counts struct {
	ready   map[string]int
	unacked int
	away    error
}

func (c *counts) Depth(_ context.Context, queue string) (admin.Depth, error) {
	return admin.Depth{Ready: c.ready[queue]}, c.away
}

func (c *counts) Traffic(context.Context, string) (admin.Traffic, error) {
	return admin.Traffic{Unacked: c.unacked}, c.away
}

// names is one that lets others look into the parking queue.
type names struct {
	counts
	lying []admin.Stored
	peek  error
	looks int
}

func (n *names) Peek(context.Context, string) ([]admin.Stored, error) {
	n.looks++
	return n.lying, n.peek
}

// park puts messages into the queue.
func (n *names) park(run string, sequences ...int64) {
	for _, seq := range sequences {
		n.lying = append(n.lying, admin.Stored{Seq: envelope.NoSeq, MessageID: envelope.Identity{Run: run, Seq: seq}.MessageID(time.Now())})
	}
	n.ready["lot"] = len(n.lying)
}

// ear is what a run hears of its queues.
type ear struct {
	event.NopWork
	parked []int64
	where  ledger.Lying
}

func (h *ear) Parked(e event.Parked) { h.parked = append(h.parked, e.Seq) }

func watching(site *names) (*Queues, *ear) {
	h := &ear{}
	return NewQueues(QueuesConfig{
		Run: "r", Base: event.NewClock(), Observer: h, Lies: func(_ time.Duration, w ledger.Lying) { h.where = w }, Site: site, Peek: site.Peek,
		Plan: &topology.Plan{Work: "work", Parking: "lot", Tiers: []topology.Tier{{Name: "5s", Queues: []topology.TierQueue{{Queue: "a"}, {Queue: "b"}}}}},
	}), h
}

func (h *ear) expect(t *testing.T, what string, where string, parked ...int64) {
	t.Helper()
	if got := fmt.Sprint(h.where); got != where || !slices.Equal(h.parked, parked) {
		t.Errorf("%s: %s, parked %v, want %s, %v", what, got, h.parked, where, parked)
	}
}

func TestParkedMessagesAreToldByNameWhereALookIsFree(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		site := &names{counts: counts{ready: map[string]int{"work": 4, "a": 1, "b": 2}, unacked: 5}}
		q, heard := watching(site)
		q.look(t.Context())
		heard.expect(t, "nothing was parked", "{4 5 map[5s:3] 0 false}")
		site.park("r", 7, 3)
		site.park("another run", 1)
		q.look(t.Context())
		heard.expect(t, "two were, and one of somebody else's", "{4 5 map[5s:3] 0 false}", 7, 3)
		site.park("r", 3, 8)
		q.look(t.Context())
		q.look(t.Context())
		heard.expect(t, "one of them came twice", "{4 5 map[5s:3] 0 false}", 7, 3, 8)
		if site.looks != 2 {
			t.Errorf("%d looks, want one each time that something came", site.looks)
		}
		site.away = errAway
		q.look(t.Context())
		heard.expect(t, "the broker is away", "{4 5 map[5s:3] 0 false}", 7, 3, 8)
	})
}

func TestParkedMessagesAreCountedWhereALookHasAPrice(t *testing.T) {
	t.Parallel()
	const nobody = envelope.NoSeq
	for name, site := range map[string]*names{
		"an old broker":                      {peek: errors.ErrUnsupported},
		"a broker that always breaks it off": {peek: errAway},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { // where a look takes no time, and is followed by no rest
				site.ready = map[string]int{}
				q, heard := watching(site)
				site.park("r", 1, 2)
				for range 1 + maxFailed {
					q.look(t.Context())
				}
				heard.expect(t, "two were parked", "{0 0 map[5s:0] 2 false}", nobody, nobody)
				site.ready["lot"] = 1
				q.look(t.Context())
				site.ready["lot"] = 2
				q.look(t.Context())
				heard.expect(t, "one has expired, and another came", "{0 0 map[5s:0] 3 false}", nobody, nobody, nobody)
			})
		})
	}
}

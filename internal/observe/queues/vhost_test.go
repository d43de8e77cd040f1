package queues

import (
	"context"
	"testing"

	"spillway/internal/broker/admin"
	"spillway/internal/observe/wiretap"
	"spillway/internal/testutil/must"
)

// fakeVhost is a broker with a work queue, and an empty exclusive queue until it is deleted.
type fakeVhost struct {
	peekableBroker

	deleted bool
}

func (l *fakeVhost) Layout(context.Context) (admin.Layout, error) {
	return admin.Layout{Queues: []admin.Queue{{Name: "work"}, {Name: "private", Exclusive: true}}}, nil
}

func (l *fakeVhost) Total(context.Context, string) (int, error) {
	if l.deleted {
		return 0, admin.ErrNotFound
	}
	return 0, nil
}

func TestVhost_deletedQueueThatWasEmptyAtTheLastPoll(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		seq         int64 // of a delivery from it
		ready, want int   // in the work queue; unreadable places
	}{
		"messages were on their way to it": {seq: 1, ready: 5, want: 1},
		"all work was done":                {seq: 1},
		"it carries foreign messages":      {seq: -1, ready: 5},
	} {
		site := &fakeVhost{peekableBroker: peekableBroker{countingBroker: countingBroker{ready: map[string]int{"work": tt.ready}}}}
		v := NewVhost(VhostConfig{Admin: site, LoadRoutes: func() []Route { return nil }, Unacked: func() map[string]int { return nil }})
		v.Observe(&wiretap.Event{Kind: wiretap.Consuming, Queue: "work"})
		v.Observe(&wiretap.Event{Kind: wiretap.Delivered, Queue: "private", Seq: tt.seq})
		must.Get(v.Poll(t.Context(), 0))(t)
		site.deleted = true
		must.Get(v.Poll(t.Context(), 0))(t)
		if got := v.Unreadable(); len(got) != tt.want {
			t.Errorf("%s: unreadable places %q, want %d", name, got, tt.want)
		}
	}
}

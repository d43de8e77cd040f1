package deliveries

import (
	"fmt"
	"testing"
	"time"

	"spillway/internal/event"
	"spillway/internal/observe/wiretap"
	"spillway/internal/validate/diagnosis"
)

func TestMemoryIsBounded(t *testing.T) {
	t.Parallel()
	r := NewRecorder(true)
	r.Observe(&wiretap.Event{Kind: wiretap.Delivered, Seq: 1 << 50, Queue: "damaged id"})
	for seq := range int64(maxLoops + 10) {
		name := fmt.Sprint("q", seq)
		for _, e := range []wiretap.Event{{Kind: wiretap.Consuming, Prefetch: 2}, {Kind: wiretap.Delivered}, {Kind: wiretap.Published}, {Kind: wiretap.Rejected, Requeue: true}} {
			e.Seq, e.Queue, e.RoutingKey = seq, name, name
			r.Observe(&e)
		}
	}
	s := r.Summary()
	if len(r.loops) != maxLoops || len(r.queues.byName) > maxQueues+diagnosis.MaxPlaces || len(s.Consumers) != diagnosis.MaxPlaces || len(s.Publishes) != diagnosis.MaxPlaces {
		t.Errorf("%d loops, %d queues, %d consumers, %d routes", len(r.loops), len(r.queues.byName), len(s.Consumers), len(s.Publishes))
	}
	if others := s.Consumers[0]; others.Queue != otherPlaces || others.Deliveries != maxLoops+10-(diagnosis.MaxPlaces-1) {
		t.Errorf("the other queues are %+v", others)
	}
}

func TestSummary_marksRoutesWithAnExpiration(t *testing.T) {
	t.Parallel()
	r := NewRecorder(true)
	r.Observe(&wiretap.Event{Kind: wiretap.Published, RoutingKey: "events"})
	r.Observe(&wiretap.Event{Kind: wiretap.Published, RoutingKey: "wait", Expiration: time.Minute})
	if routes := r.Summary().Publishes; routes[0].Expiring || !routes[1].Expiring {
		t.Errorf("%+v, want only the second to be expiring", routes)
	}
}

func TestAckedWithoutCopy(t *testing.T) {
	t.Parallel()
	delivered := wiretap.Event{Kind: wiretap.Delivered}
	acked := wiretap.Event{Kind: wiretap.Acked}
	copied := wiretap.Event{Kind: wiretap.Published}
	for name, row := range map[string]struct {
		events      []wiretap.Event
		republished bool
		want        bool
	}{
		"acked":                         {events: []wiretap.Event{delivered, acked}, want: true},
		"auto-acked":                    {events: []wiretap.Event{{Kind: wiretap.Delivered, AutoAck: true}}, want: true},
		"another message was copied":    {events: []wiretap.Event{delivered, acked, {Kind: wiretap.Published, Seq: 1}}, want: true},
		"never delivered":               {},
		"still held":                    {events: []wiretap.Event{delivered}},
		"rejected":                      {events: []wiretap.Event{delivered, {Kind: wiretap.Rejected}}},
		"delivered twice":               {events: []wiretap.Event{delivered, delivered, acked}},
		"copied before the ack":         {events: []wiretap.Event{delivered, copied, acked}},
		"its copy was confirmed":        {events: []wiretap.Event{delivered, copied, {Kind: wiretap.Confirmed}, acked}},
		"copied after the ack":          {events: []wiretap.Event{delivered, acked, copied}},
		"a publish without an id":       {events: []wiretap.Event{delivered, acked, {Kind: wiretap.Published, Seq: -1}}},
		"the producer published it too": {events: []wiretap.Event{delivered, acked}, republished: true},
	} {
		r := NewRecorder(true)
		r.Arrived(event.Arrival{Seq: 1})
		r.Sent(event.Sent{Republish: row.republished})
		for _, e := range row.events {
			r.Observe(&e)
		}
		if got := r.AckedWithoutCopy(0); got != row.want {
			t.Errorf("%s: %v, want %v", name, got, row.want)
		}
	}
}

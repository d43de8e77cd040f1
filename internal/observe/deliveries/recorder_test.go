package deliveries

import (
	"fmt"
	"testing"
	"time"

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

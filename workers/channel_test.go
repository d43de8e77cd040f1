package workers

import (
	"slices"
	"testing"

	"spillway/internal/broker"
	"spillway/internal/event"
)

// endRecorder records the sequence numbers of released and of parked deliveries.
type endRecorder struct {
	event.NopWork
	released, parked []int64
}

func (r *endRecorder) Released(e event.Released) { r.released = append(r.released, e.Seq) }
func (r *endRecorder) Parked(e event.Parked)     { r.parked = append(r.parked, e.Seq) }

// Each delivery's sequence number is its pending settlement.
func TestSession_reportsPendingResultsWhenChannelEnds(t *testing.T) {
	t.Parallel()
	const limit = 3
	released := []int64{int64(requeue), int64(release)}
	for deliveryCount, parked := range map[int][]int64{limit - 1: nil, limit: {int64(requeue), int64(requeueRetry), int64(release)}} {
		got := &endRecorder{}
		s := newSession(&Pool{cfg: Config{Base: event.NewClock(), Observer: got, DeliveryLimit: limit}}, nil, nil)
		for _, pending := range []settlement{ack, reject, requeue, requeueRetry, release, releaseReported} {
			d := &broker.Delivery{DeliveryCount: deliveryCount}
			d.Headers.Seq = int64(pending)
			s.results.add(handlerResult{d, pending}, s.jobs)
		}
		s.reportAllReleased()
		if !slices.Equal(got.released, released) || !slices.Equal(got.parked, parked) {
			t.Errorf("delivery count %d: released %v and parked %v, want %v and %v", deliveryCount, got.released, got.parked, released, parked)
		}
	}
}

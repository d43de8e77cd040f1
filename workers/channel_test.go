package workers

import (
	"slices"
	"testing"

	"spillway/internal/broker"
	"spillway/internal/event"
)

// releaseRecorder records the sequence numbers of released deliveries.
type releaseRecorder struct {
	event.NopWork
	seqs []int64
}

func (r *releaseRecorder) Released(e event.Released) { r.seqs = append(r.seqs, e.Seq) }

func TestSession_reportsPendingReleasesWhenChannelEnds(t *testing.T) {
	t.Parallel()
	released := &releaseRecorder{}
	s := newSession(&Service{cfg: Config{Base: event.NewClock(), Observer: released}}, nil, nil)
	for _, pending := range []settlement{ack, reject, requeue, requeueRetry, release, releaseReported} {
		d := &broker.Delivery{}
		d.Headers.Seq = int64(pending)
		s.results.add(handlerResult{d, pending}, s.jobs)
	}
	s.reportAllReleased()
	// The observer already has the final event of the other deliveries.
	if want := []int64{int64(requeue), int64(release)}; !slices.Equal(released.seqs, want) {
		t.Errorf("released the deliveries with the settlements %v, want %v", released.seqs, want)
	}
}

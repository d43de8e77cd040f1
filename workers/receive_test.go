package workers

import (
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/event"
)

// deliveries records what a session received.
type deliveries struct {
	event.NopWork
	all []event.Delivered
}

func (d *deliveries) Delivered(e event.Delivered) { d.all = append(d.all, e) }

// The delay error is unknown for a redelivered copy, whose age includes the time at its first
// worker.
func TestADelayErrorIsKnownForTheFirstDeliveryOfACopyOnly(t *testing.T) {
	t.Parallel()
	base := event.NewClock()
	copied := envelope.Headers{
		Retries: 1, RetriedAt: base.Micros(time.Second), RetryDelay: (5 * time.Second).Microseconds(),
	}
	for name, row := range map[string]struct {
		headers     envelope.Headers
		redelivered bool
		want        time.Duration
		known       bool
	}{
		"a first attempt":     {envelope.Headers{}, false, 0, false},
		"a copy":              {copied, false, 20 * time.Millisecond, true},
		"a copy, redelivered": {copied, true, 0, false},
	} {
		heard := &deliveries{}
		s := newSession(&Pool{cfg: Config{Base: base, Observer: heard, Prefetch: 1}}, nil, nil)
		s.receive([]*broker.Delivery{{
			Tag: 1, Redelivered: row.redelivered, Headers: row.headers, ReceivedAt: base.Start().Add(6020 * time.Millisecond),
		}})
		got := heard.all[0]
		if got.HasDelayError != row.known || got.DelayError.Round(time.Microsecond) != row.want || got.At != 6020*time.Millisecond {
			t.Errorf("%s: got %+v, want a delay error of %v (%v)", name, got, row.want, row.known)
		}
	}
}

func TestALateCommitAcksItsOwnDeliveryAfterThatWasRecycled(t *testing.T) {
	t.Parallel()
	s := newSession(&Pool{cfg: Config{Ack: AckBeforeCommit, Prefetch: 1}}, nil, nil)
	d := &broker.Delivery{Tag: 1, Headers: envelope.Headers{Seq: 10}}
	commit := s.beforeCommit(t.Context(), d)
	d.Tag, d.Headers.Seq = 2, 20
	go commit()
	req := <-s.earlyAcks
	close(req.done)
	if req.tag != 1 || req.seq != 10 {
		t.Errorf("tag %d of message %d is acked, want 1 of 10", req.tag, req.seq)
	}
}

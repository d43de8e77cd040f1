package kafka

import (
	"testing"

	"spillway/internal/broker"
)

func TestDeliver_autoAckOfRecycledDelivery(t *testing.T) {
	t.Parallel()
	e := &consumerBase{conn: &connection{ctx: t.Context()}, autoAck: true, out: make(chan []*broker.Delivery)}
	recycled := make(chan struct{})
	go func() {
		defer close(recycled)
		(<-e.out)[0].Recycle()
	}()
	var acked uint64
	e.deliver([]*broker.Delivery{{Tag: 7}}, func(tag uint64, _ bool) error {
		acked = tag
		return nil
	})
	<-recycled
	if acked != 7 {
		t.Errorf("tag %d is acked, want 7", acked)
	}
}

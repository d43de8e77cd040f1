package jetstream

import (
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"spillway/internal/broker/admin"
)

func TestAudit_skipsBelowAckFloor(t *testing.T) {
	t.Parallel()
	r := &audit{scope: "run", queueNames: map[string]string{"work": "orders"}, ackFloors: map[string]uint64{"work": 7}, found: map[string][]admin.Stored{}}
	m := &nats.Msg{Header: nats.Header{jetstream.SubjectHeader: {"run.work.order.created"}}}
	for seq := range uint64(10) {
		r.add(m, seq+1)
	}
	if n := len(r.found["orders"]); n != 3 {
		t.Errorf("%d of 10 messages are found, want the 3 after the seventh", n)
	}
}

package jetstream

import (
	"testing"
	"unsafe"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

func TestAudit_skipsBelowAckFloor(t *testing.T) {
	t.Parallel()
	r := &audit{scope: "run", queueNames: map[string]string{"work": "orders"}, ackFloors: map[string]uint64{"work": 7}, found: map[string][]admin.Stored{}}
	r.sequences = map[string][]uint64{}
	m := &nats.Msg{Header: nats.Header{jetstream.SubjectHeader: {"run.work.order.created"}}}
	for seq := range uint64(10) {
		r.add(m, seq+1)
	}
	if n := len(r.found["orders"]); n != 3 {
		t.Errorf("%d of 10 messages are found, want the 3 after the seventh", n)
	}
}

// The audit keeps an id for every queued message. If that were part of the client's copy of the header
// block, it would keep all headers of a backlog in memory.
func TestAudit_keepsNoHeaderBlock(t *testing.T) {
	t.Parallel()
	header, err := nats.DecodeHeadersMsg([]byte("NATS/1.0\r\n" + jetstream.SubjectHeader + ": run.work.order\r\n" + broker.HeaderMessageID + ": order-1\r\n\r\n"))
	if err != nil {
		t.Fatal(err)
	}
	a := &audit{scope: "run", queueNames: map[string]string{"work": "orders"}, found: map[string][]admin.Stored{}}
	a.sequences = map[string][]uint64{}
	a.add(&nats.Msg{Header: header}, 1)
	literal := &namespace{driver: &Driver{}}
	for streams, id := range map[string]string{
		"the run's streams":     a.found["orders"][0].MessageID,
		"the service's streams": literal.stored(&jetstream.RawStreamMsg{Header: header}).MessageID,
	} {
		if id != "order-1" {
			t.Errorf("%s: the id is %q, want order-1", streams, id)
		}
		if unsafe.StringData(id) == unsafe.StringData(header.Get(broker.HeaderMessageID)) {
			t.Errorf("%s: the id shares its memory with the header block", streams)
		}
	}
}

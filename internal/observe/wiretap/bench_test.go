package wiretap

import (
	"encoding/binary"
	"strings"
	"testing"

	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/envelope"
)

// deliverAndAck returns a function that observes one delivery of 512 bytes and its ack.
func deliverAndAck(tb testing.TB, place envelope.IDPlace) (func(), *counter) {
	tb.Helper()
	s, counts := countingSession(tb, place)
	delivery := append(ch1.deliverMethod("c", 0), ch1.content(&frame.Publish{
		ContentType: "application/json", MessageID: idOf(1), Headers: func(f *frame.Fields) { f.Text("id", idOf(1)) },
		Body: []byte(`{"id":"` + idOf(1) + `","pad":"` + strings.Repeat("x", 458) + `"}`),
	})...)
	ack, tag := ch1.ack(0, 0), uint64(0)
	const arguments = 7 + 4 // offset after frame head and method id
	return func() {
		tag++
		binary.BigEndian.PutUint64(delivery[arguments+2:], tag)
		binary.BigEndian.PutUint64(ack[arguments:], tag)
		s.observe(fromBroker, delivery)
		s.observe(fromService, ack)
	}, counts
}

func BenchmarkDeliverAndAck(b *testing.B) {
	for _, name := range []string{"message_id", "header:id", "body:/id"} {
		b.Run(strings.ReplaceAll(name, "/", ""), func(b *testing.B) {
			place, _ := envelope.ParseIDPlace(name)
			one, counts := deliverAndAck(b, place)
			b.ReportAllocs()
			for b.Loop() {
				one()
			}
			if counts[Acked] != b.N {
				b.Fatalf("%d of %d acked", counts[Acked], b.N)
			}
		})
	}
}

//nolint:paralleltest // AllocsPerRun counts the whole process
func TestAllocationsPerMessage(t *testing.T) {
	for _, place := range []envelope.IDPlace{{}, {Header: "id"}} {
		one, counts := deliverAndAck(t, place)
		if n := testing.AllocsPerRun(1000, one); n > 1 || counts[Acked] != 1001 {
			t.Errorf("%+v: %v allocations per message, %d acked", place, n, counts[Acked])
		}
	}
}

package codec_test

import (
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/event/codec"
	"spillway/internal/event/eventtest"
	"spillway/internal/observe/latency"
	"spillway/internal/observe/ledger"
)

// perReport is the number of messages in a report: 2 ms at 25,000 msg/s.
const perReport = 50

// message emits the events of one message on the happy path.
func message(seq int64, o eventtest.Observer) {
	due := time.Duration(seq) * 40 * time.Microsecond
	sent, confirmed := due+21*time.Microsecond, due+913*time.Microsecond
	o.Arrived(event.Arrival{Seq: seq, Scheduled: due})
	o.Sent(event.Sent{Seq: seq, Scheduled: due, At: sent})
	o.Settled(event.Settled{Seq: seq, Scheduled: due, Sent: sent, At: confirmed, Outcome: broker.Confirmed, Final: true})
	o.Delivered(event.Delivered{Seq: seq, Attempt: 1, At: confirmed + 55*time.Microsecond})
	o.Handled(event.Handled{
		Seq: seq, Attempt: 1, Scheduled: due, SentAt: sent, Delivered: confirmed + 55*time.Microsecond, Started: confirmed + 60*time.Microsecond,
		Finished: confirmed + 1360*time.Microsecond, Result: event.Applied,
	})
}

// observers returns the observers of a run that keep state per message.
func observers() codec.Observers {
	l, s := ledger.New(nil, 0, 0), latency.NewSet()
	return codec.Observers{Load: event.Load{l, s}, Work: event.Work{l, s}}
}

// BenchmarkWrite and BenchmarkRead count messages, of five events each.
func BenchmarkWrite(b *testing.B) {
	w, seq, size := codec.NewWriter(), int64(0), 0
	var scratch []byte
	for b.Loop() {
		message(seq, w)
		if seq++; seq%perReport == 0 {
			scratch, _ = w.Take(scratch)
			size += len(scratch)
		}
	}
	b.ReportMetric(float64(size)/float64(max(1, seq)), "B/message")
}

// BenchmarkRead includes notifying the ledger and the latencies, which BenchmarkTell measures
// alone.
func BenchmarkRead(b *testing.B) {
	w := codec.NewWriter()
	reports := make([][]byte, 1000)
	for i := range reports {
		for k := range perReport {
			message(int64(i*perReport+k), w)
		}
		reports[i], _ = w.Take(nil)
	}
	for b.Loop() {
		r := codec.NewReader(observers())
		for _, report := range reports {
			if err := r.Read(report); err != nil {
				b.Fatal(err)
			}
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(reports)*perReport), "ns/message")
}

// BenchmarkTell measures the in-process cost, without the codec.
func BenchmarkTell(b *testing.B) {
	to, seq := observers(), int64(0)
	o := struct {
		event.Load
		event.Work
		event.Links
		event.Breakers
	}{to.Load, to.Work, nil, nil}
	for b.Loop() {
		message(seq, o)
		seq++
	}
}

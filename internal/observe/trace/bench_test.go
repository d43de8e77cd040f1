package trace_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/observe/trace"
	"spillway/internal/testutil/porttest"
)

// BenchmarkSteps measures the cost that every message pays: the events of an unsampled message that
// is applied at its first attempt.
func BenchmarkSteps(b *testing.B) {
	cfg := configOf(b, "http://"+porttest.Closed(b)) // nothing is sent
	cfg.SampleEvery = 1 << 40
	r := trace.New(cfg)
	defer r.Close()
	b.ReportAllocs()
	seq := int64(1)
	for ; b.Loop(); seq++ {
		due := time.Duration(seq) * time.Microsecond
		r.Arrived(event.Arrival{Seq: seq, Scheduled: due})
		r.Settled(event.Settled{Seq: seq, Scheduled: due, Sent: due, At: due + 3, Outcome: broker.Confirmed, Final: true})
		r.Delivered(event.Delivered{Seq: seq, Attempt: 1, At: due + 5})
		r.Handled(event.Handled{Seq: seq, Attempt: 1, Scheduled: due, Delivered: due + 5, Started: due + 6, Finished: due + 7, Result: event.Applied})
	}
}

// BenchmarkTrace measures the extra cost of a sampled message, up to the receiver's response.
func BenchmarkTrace(b *testing.B) {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }))
	defer server.Close()
	r := trace.New(configOf(b, server.URL))
	b.ReportAllocs()
	for seq := int64(0); b.Loop(); seq++ {
		due := time.Duration(seq) * time.Microsecond
		r.Handled(event.Handled{Seq: seq, Attempt: 1, Scheduled: due, Delivered: due + 5, Started: due + 6, Finished: due + 7, Result: event.Applied})
		r.Settled(event.Settled{Seq: seq, Scheduled: due, Sent: due + 1, At: due + 3, Outcome: broker.Confirmed}) // not final, so it stays open
		trace.WriteOpen(r, seq)
	}
	r.Close()
}

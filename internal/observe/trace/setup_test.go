package trace_test

import (
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/observe/trace"
	"spillway/internal/observe/trace/tracetest"
	"spillway/internal/testutil/must"
)

const run = "20260101t000000-abcd"

// epoch is early enough that no event of a test is in the future.
var epoch = time.Now().Add(-time.Hour)

func configOf(tb testing.TB, url string) trace.Config {
	tb.Helper()
	to := must.Get(trace.ParseEndpoint(url, func(string) string { return "" }))(tb)
	return trace.Config{
		Endpoint: to, SampleEvery: 100, Run: run, Profile: "steady", Version: "1.2.3", Clock: event.ClockAt(epoch), System: "rabbitmq", Server: "broker.test", RetriesByCopy: true,
		Plan: &topology.Plan{
			Queues: []topology.Queue{{Name: "work"}, {Name: "again.5s.1", Intended: map[string]any{"dead-letter-routing-key": "order.retry"}}},
			Orders: "orders", Work: "work", Retry: "again", DeadLetter: "dlx", ParkingKey: "failed",
			Tiers: []topology.Tier{
				{Name: "5s", Queues: []topology.TierQueue{{Queue: "again.5s.1", RoutingKey: "5s.1", Delay: 4 * time.Second}, {RoutingKey: "5s.2", Delay: 5 * time.Second}}},
				{Name: "30s", Queues: []topology.TierQueue{{RoutingKey: "30s", Delay: 30 * time.Second}}},
			},
		},
		Message: func(seq int64, due time.Duration) broker.Message {
			return broker.Message{
				MessageID:     envelope.Identity{Run: run, Seq: seq}.MessageID(event.ClockAt(epoch).Wall(due)),
				CorrelationID: "req-1", RoutingKey: "order.created",
			}
		},
	}
}

func start(tb testing.TB, url string) *trace.Recorder {
	tb.Helper()
	return startWith(tb, configOf(tb, url))
}

func startWith(tb testing.TB, cfg trace.Config) *trace.Recorder {
	tb.Helper()
	r := trace.New(cfg)
	trace.ExtendTimeouts(r)
	tb.Cleanup(r.Close)
	return r
}

// idOf returns a message's trace id, as in its traceparent header.
func idOf(seq int64, due time.Duration) string {
	return envelope.Identity{Run: run, Seq: seq}.UUID(event.ClockAt(epoch).Wall(due)).Trace().Parent(true)[3:35]
}

func publish(r *trace.Recorder, seq int64, due time.Duration) {
	r.Arrived(event.Arrival{Seq: seq, Scheduled: due})
	r.Settled(event.Settled{Seq: seq, Scheduled: due, Sent: due + 1*time.Millisecond, At: due + 3*time.Millisecond, Outcome: broker.Confirmed, Final: true})
}

// clampAttempt delivers a message, and handles it from 2 to 5 ms later.
func clampAttempt(r *trace.Recorder, seq int64, number int, at time.Duration, result event.Result) {
	r.Handled(event.Handled{Seq: seq, Attempt: number, Delivered: at, Started: at + 2*time.Millisecond, Finished: at + 5*time.Millisecond, Result: result})
}

// asReported returns the final state that the workers reported.
func asReported(_ int64, reported bool) string {
	if reported {
		return trace.Parked
	}
	return ""
}

// receive returns a recorder and its receiver.
func receive(t *testing.T) (*trace.Recorder, *tracetest.Receiver) {
	t.Helper()
	to := tracetest.Start(t)
	return start(t, to.URL), to
}

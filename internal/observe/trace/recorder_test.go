package trace_test

import (
	"encoding/hex"
	"fmt"
	"slices"
	"testing"
	"time"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/observe/trace"
	"spillway/internal/observe/trace/tracetest"
)

// lines formats each span: start and duration in milliseconds, kind, name and error type.
func lines(spans []*tracepb.Span) (out []string) {
	for _, s := range spans {
		from := time.Unix(0, int64(s.StartTimeUnixNano)).Sub(epoch).Milliseconds()
		out = append(out, fmt.Sprintf("%d+%d %s %s %s", from, (s.EndTimeUnixNano-s.StartTimeUnixNano)/1e6, s.Kind.String()[len("SPAN_KIND_"):], s.Name,
			tracetest.AttributeText(s, "error.type")))
	}
	return out
}

func TestRecorder_twoRetryTiers(t *testing.T) {
	t.Parallel()
	r, to := receive(t)
	publish(r, 200, time.Second)
	clampAttempt(r, 200, 1, 1010*time.Millisecond, event.Transient)
	r.Retried(event.Retried{Seq: 200, Attempt: 1, Tier: "5s", Delay: 4 * time.Second, At: 1017 * time.Millisecond})
	clampAttempt(r, 200, 2, 5020*time.Millisecond, event.Transient)
	r.Retried(event.Retried{Seq: 200, Attempt: 2, Tier: "30s", Delay: 30 * time.Second, At: 5027 * time.Millisecond})
	clampAttempt(r, 200, 3, 35_030*time.Millisecond, event.Applied)
	if sum := r.End(asReported); sum.Traced != 1 || sum.Sent != 12 || sum.Unsent != 0 || sum.Err != nil {
		t.Errorf("summary %+v", sum)
	}
	spans := to.Traces()[idOf(200, time.Second)]
	want := []string{
		"1000+1 PRODUCER create orders:order.created ",
		"1001+2 CLIENT publish orders:order.created ",
		"1010+2 INTERNAL wait for handler ",
		"1012+3 CONSUMER consume orders:order.created:work transient",
		"1015+2 CLIENT publish again:5s.1 ",
		"1017+4000 INTERNAL wait in tier 5s ",
		"5020+2 INTERNAL wait for handler ",
		"5022+3 CONSUMER consume orders:order.retry:work transient",
		"5025+2 CLIENT publish again:30s ",
		"5027+30000 INTERNAL wait in tier 30s ",
		"35030+2 INTERNAL wait for handler ",
		"35032+3 CONSUMER consume orders:order.retry:work ",
	}
	if got := lines(spans); !slices.Equal(got, want) {
		t.Fatalf("got\n%q, want\n%q", got, want)
	}
	created := spans[0]
	if parent := idOf(200, time.Second); hex.EncodeToString(created.TraceId) != parent || len(created.ParentSpanId) != 0 || tracetest.AttributeText(created, "spillway.end") != "applied" {
		t.Errorf("the message is created in %v", created)
	}
	for _, s := range spans[1:] {
		if string(s.ParentSpanId) != string(created.SpanId) {
			t.Errorf("%s does not follow from where the message was created", s.Name)
		}
		if s.Kind != tracepb.Span_SPAN_KIND_INTERNAL && (len(s.Links) != 1 || string(s.Links[0].SpanId) != string(created.SpanId)) {
			t.Errorf("%s has the links %v, want one to where the message was created", s.Name, s.Links)
		}
	}
	for key, want := range map[string]string{
		"messaging.system.name": "rabbitmq", "messaging.operation.name": "consume", "messaging.operation.type": "process",
		"messaging.destination.name": "orders:order.retry:work", "messaging.message.conversation_id": "req-1", "server.address": "broker.test",
		"spillway.attempt": "3", "spillway.result": "applied",
	} {
		if got := tracetest.AttributeText(spans[11], key); got != want {
			t.Errorf("%s of the last attempt is %q, want %q", key, got, want)
		}
	}
}

func TestRecorder_selection(t *testing.T) {
	t.Parallel()
	r, to := receive(t)
	for seq := range int64(250) {
		due := time.Second + time.Duration(seq)*time.Millisecond
		publish(r, seq, due)
		switch seq {
		case 30: // parked
			clampAttempt(r, seq, 1, due+10*time.Millisecond, event.Permanent)
			r.Parked(event.Parked{Seq: seq, Attempt: 1, Reason: "bad-json", At: due + 20*time.Millisecond})
		case 40, 41: // one is lost with its worker, the other stays queued
			r.Released(event.Released{Seq: seq, Attempt: 1, Delivered: due + 10*time.Millisecond, At: due + 15*time.Millisecond})
		default:
			clampAttempt(r, seq, 1, due+10*time.Millisecond+time.Duration(seq%50)*time.Millisecond, event.Applied)
		}
	}
	sum := r.End(func(seq int64, reported bool) string {
		if seq == 40 {
			return trace.Lost
		}
		return asReported(seq, reported)
	})
	var got []string
	for _, n := range sum.Examples {
		got = append(got, fmt.Sprintf("%s %d %v %s", n.Why, n.Seq, n.Took, n.Reason))
		if n.TraceID != idOf(n.Seq, time.Second+time.Duration(n.Seq)*time.Millisecond) || to.Traces()[n.TraceID] == nil {
			t.Errorf("message %d is named with trace %s, which there is not", n.Seq, n.TraceID)
		}
	}
	want := []string{
		"lost 40 0s ", "slowest 49 64ms ", "slowest 99 64ms ", "slowest 149 64ms ", "slowest 199 64ms ", "slowest 249 64ms ",
		"slowest 48 63ms ", "slowest 98 63ms ", "slowest 148 63ms ", "slowest 198 63ms ", "slowest 248 63ms ", "parked 30 20ms bad-json",
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("named are\n%q, want\n%q", got, want)
	}
	if traces := to.Traces(); len(traces) != 15 || sum.Traced != 15 || traces[idOf(100, 1100*time.Millisecond)] == nil || traces[idOf(41, 1041*time.Millisecond)] != nil {
		t.Errorf("%d traces, of %d made; want those of 0, 100, 200 and the twelve above", len(traces), sum.Traced)
	}
	lost := lines(to.Traces()[idOf(40, 1040*time.Millisecond)])
	if want := []string{
		"1040+1 PRODUCER create orders:order.created lost", "1041+2 CLIENT publish orders:order.created ", "1050+5 INTERNAL wait for handler released",
	}; !slices.Equal(lost, want) {
		t.Errorf("the lost message has\n%q, want\n%q", lost, want)
	}
}

func TestRecorder_outcomes(t *testing.T) {
	t.Parallel()
	const due = time.Second
	arrive := func(r *trace.Recorder) { r.Arrived(event.Arrival{Seq: 0, Scheduled: due}) }
	settle := func(r *trace.Recorder, o broker.Outcome, sent int, final bool) {
		at := due + time.Duration(sent)*time.Millisecond
		r.Settled(event.Settled{Seq: 0, Scheduled: due, Sent: at, At: at + time.Millisecond, Outcome: o, Final: final})
	}
	for name, c := range map[string]struct {
		happens func(*trace.Recorder)
		end     string
		want    []string
	}{
		"it is never sent": {
			func(r *trace.Recorder) { arrive(r); r.Shed(0, 2*due) }, "shed",
			[]string{"1000+1000 PRODUCER create orders:order.created shed"},
		},
		"no queue takes it": {
			func(r *trace.Recorder) { arrive(r); settle(r, broker.Returned, 5, true) }, "returned",
			[]string{"1000+5 PRODUCER create orders:order.created ", "1005+1 CLIENT publish orders:order.created returned"},
		},
		"it is published twice, and applied before the confirm arrives": {
			func(r *trace.Recorder) {
				arrive(r)
				settle(r, broker.Nacked, 1, false)
				clampAttempt(r, 0, 1, due+8*time.Millisecond, event.Applied)
				settle(r, broker.Confirmed, 7, true)
			}, "applied",
			[]string{
				"1000+1 PRODUCER create orders:order.created ", "1001+1 CLIENT publish orders:order.created nacked",
				"1007+1 CLIENT publish orders:order.created ", "1008+2 INTERNAL wait for handler ", "1010+3 CONSUMER consume orders:order.created:work ",
			},
		},
		"a copy comes after its end": {
			func(r *trace.Recorder) {
				arrive(r)
				settle(r, broker.Confirmed, 1, true)
				clampAttempt(r, 0, 1, due+8*time.Millisecond, event.Applied)
				r.Handled(event.Handled{Seq: 0, Scheduled: due, Attempt: 1, Started: 2 * due, Finished: 2*due + 4*time.Millisecond, Result: event.Duplicate})
			}, "applied",
			[]string{
				"1000+1 PRODUCER create orders:order.created ", "1001+1 CLIENT publish orders:order.created ", "1008+2 INTERNAL wait for handler ",
				"1010+3 CONSUMER consume orders:order.created:work ", "2000+4 CONSUMER consume orders:order.created:work ",
			},
		},
		"it is handled by a service of which only the end is seen": {
			func(r *trace.Recorder) {
				arrive(r)
				settle(r, broker.Confirmed, 1, true)
				r.Handled(event.Handled{Seq: 0, Attempt: 1, Finished: due + 8*time.Millisecond, Result: event.Applied})
			}, "applied",
			[]string{
				"1000+1 PRODUCER create orders:order.created ", "1001+1 CLIENT publish orders:order.created ", "1008+0 CONSUMER consume orders:order.created:work ",
			},
		},
		"its handler fails, tries again in place, and is cut off": {
			func(r *trace.Recorder) {
				arrive(r)
				settle(r, broker.Confirmed, 1, true)
				got := due + 8*time.Millisecond
				for i := range 2 {
					startedAt := got + time.Duration(2+10*i)*time.Millisecond
					r.Handled(event.Handled{Seq: 0, Attempt: 1 + i, Delivered: got, Started: startedAt, Finished: startedAt + 3*time.Millisecond, Result: event.Transient})
				}
				r.Released(event.Released{Seq: 0, Attempt: 3, Delivered: got, At: 2 * due})
			}, "open",
			[]string{
				"1000+1 PRODUCER create orders:order.created ", "1001+1 CLIENT publish orders:order.created ", "1008+2 INTERNAL wait for handler ",
				"1010+3 CONSUMER consume orders:order.created:work transient", "1020+3 CONSUMER consume orders:order.retry:work transient",
			},
		},
		"it is parked, and comes back by a redrive": {
			func(r *trace.Recorder) {
				arrive(r)
				settle(r, broker.Confirmed, 1, true)
				clampAttempt(r, 0, 1, due+8*time.Millisecond, event.Permanent)
				r.Parked(event.Parked{Seq: 0, Attempt: 1, Reason: "permanent", At: due + 15*time.Millisecond})
				clampAttempt(r, 0, 1, 2*due, event.Refused)
			}, "refused",
			[]string{
				"1000+1 PRODUCER create orders:order.created ", "1001+1 CLIENT publish orders:order.created ", "1008+2 INTERNAL wait for handler ",
				"1010+3 CONSUMER consume orders:order.created:work permanent", "1013+2 CLIENT publish dlx:failed ",
				"2000+2 INTERNAL wait for handler ", "2002+3 CONSUMER consume orders:order.created:work ",
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, to := receive(t)
			c.happens(r)
			if sum := r.End(asReported); sum.Traced != 1 {
				t.Errorf("%d messages have a trace, want 1", sum.Traced)
			}
			spans := to.Traces()[idOf(0, due)]
			if got := lines(spans); !slices.Equal(got, c.want) {
				t.Fatalf("got\n%q, want\n%q", got, c.want)
			}
			if end := tracetest.AttributeText(spans[0], "spillway.end"); end != c.end {
				t.Errorf("its end is %q, want %q", end, c.end)
			}
		})
	}
}

// TestRecorder_slotCollision has a message that is still open when another needs its slot.
func TestRecorder_slotCollision(t *testing.T) {
	t.Parallel()
	r, to := receive(t)
	const first, second = 0, 100 * trace.NumSlots // both are sampled
	publish(r, first, time.Second)
	publish(r, second, 2*time.Second)
	r.Handled(event.Handled{Seq: first, Attempt: 1, Delivered: 1010 * time.Millisecond, Started: 3 * time.Second, Finished: 3010 * time.Millisecond, Result: event.Applied})
	clampAttempt(r, second, 1, 4*time.Second, event.Refused)
	if sum := r.End(asReported); sum.Traced != 2 || sum.Dropped != 0 {
		t.Errorf("%d traces were made and %d left out, want 2", sum.Traced, sum.Dropped)
	}
	const path = "orders:order.created"
	for id, want := range map[string][]string{
		idOf(first, time.Second): {
			"1000+1 PRODUCER create " + path + " ", "1001+2 CLIENT publish " + path + " ", "1010+1990 INTERNAL wait for handler ", "3000+10 CONSUMER consume " + path + ":work ",
		},
		idOf(second, 2*time.Second): {
			"2000+1 PRODUCER create " + path + " ", "2001+2 CLIENT publish " + path + " ", "4000+2 INTERNAL wait for handler ", "4002+3 CONSUMER consume " + path + ":work ",
		},
	} {
		if got := lines(to.Traces()[id]); !slices.Equal(got, want) {
			t.Errorf("got\n%q, want\n%q", got, want)
		}
	}
}

// TestRecorder_slotAlreadyReused delays two messages until later ones have used their slots. One is
// sampled, and the other is parked.
func TestRecorder_slotAlreadyReused(t *testing.T) {
	t.Parallel()
	r, to := receive(t)
	for _, seq := range []int64{200, 201} {
		publish(r, seq+trace.NumSlots, time.Second)
		clampAttempt(r, seq+trace.NumSlots, 1, 1010*time.Millisecond, event.Applied)
	}
	r.Handled(event.Handled{Seq: 1 << 39, Attempt: 1, Finished: time.Second, Result: event.Applied}) // beyond the range of any run
	publish(r, 200, 2*time.Second)
	clampAttempt(r, 200, 1, 2010*time.Millisecond, event.Refused)
	publish(r, 201, 2*time.Second)
	clampAttempt(r, 201, 1, 2010*time.Millisecond, event.Permanent)
	r.Parked(event.Parked{Seq: 201, Attempt: 1, Reason: "permanent", At: 2017 * time.Millisecond})
	r.End(asReported)
	want := []string{
		"2000+1 PRODUCER create orders:order.created ", "2001+2 CLIENT publish orders:order.created ", "2010+2 INTERNAL wait for handler ",
		"2012+3 CONSUMER consume orders:order.created:work ",
	}
	if got := lines(to.Traces()[idOf(200, 2*time.Second)]); !slices.Equal(got, want) {
		t.Errorf("got\n%q, want\n%q", got, want)
	}
	want[3] += "permanent"
	want = append(want, "2015+2 CLIENT publish dlx:failed ")
	if got := lines(to.Traces()[idOf(201, 2*time.Second)]); !slices.Equal(got, want) {
		t.Errorf("got\n%q, want\n%q", got, want)
	}
}

func TestRecorder_otherBroker(t *testing.T) {
	t.Parallel()
	to := tracetest.Start(t)
	cfg := configOf(t, to.URL)
	cfg.System = "nats"
	r := startWith(t, cfg)
	publish(r, 0, time.Second)
	r.End(asReported)
	for _, s := range to.Traces()[idOf(0, time.Second)] {
		if system, key := tracetest.AttributeText(s, "messaging.system.name"), tracetest.AttributeText(s, "rabbitmq.destination.routing_key"); system != "nats" || key != "" {
			t.Errorf("%s is of %q, with the key %q of RabbitMQ", s.Name, system, key)
		}
	}
}

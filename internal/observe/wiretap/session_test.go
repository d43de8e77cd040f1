package wiretap

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/envelope"
)

// scenario is traffic that a real broker or client does not produce on demand.
type scenario struct {
	name    string
	place   envelope.IDPlace
	traffic script
	want    []string
}

func scenarios() []scenario {
	return slices.Concat(protocolScenarios(), closeScenarios(), idScenarios(), blindScenarios())
}

func closeScenarios() []scenario {
	return []scenario{
		{
			name:    "a consumer timeout closes the channel before 4.3",
			traffic: join(consuming, broker(ch1.deliver(1, 0), ch1.deliver(2, 1)), service(ch1.ack(2, 0)), broker(ch1.fail(406, "late", 0))),
			want: []string{
				"Consuming q", "Delivered #0 q", "Delivered #1 q", "Acked #1 q", "Revoked #0 q late", "ChannelFailed late", "Released #0 q", "Cancelled q",
			},
		},
		{
			name: "a cancel revokes the deliveries of its queue once",
			traffic: join(consuming, service(ch1.consume("r", "d", consumeNoWait)), broker(ch1.deliver(1, 0), ch1.deliverMethod("d", 2), ch1.message(1),
				ch1.method(frame.BasicCancel, "c", 1), ch1.method(frame.BasicCancel, "c", 1)), service(ch1.ack(1, 0))),
			want: []string{"Consuming q", "Consuming r", "Delivered #0 q", "Delivered #1 r", "Revoked #0 q", "Cancelled q", "Acked #0 q"},
		},
		{
			name:    "a malformed publish is no refusal",
			traffic: join(opened, broker(ch0.fail(505, "unexpected frame", frame.BasicPublish))),
			want:    []string{"Disconnected unexpected frame"},
		},
	}
}

func protocolScenarios() []scenario {
	returned := append(ch1.method(frame.BasicReturn, uint16(312), "NO_ROUTE", "x", "retry"), ch1.message(2)...)
	version := func(v string) []byte {
		var table frame.Fields
		table.Text("version", v)
		return ch0.method(frame.ConnectionStart, 0, 9, uint32(len(table.String())), []byte(table.String()))
	}
	return []scenario{
		{
			name: "a multiple ack skips what is settled, and includes foreign deliveries",
			traffic: join(consuming, broker(ch1.deliver(1, 0), heartbeat, ch1.deliver(2, 1), ch1.deliver(3, envelope.NoSeq), ch1.deliver(4, 3)),
				service(ch1.ack(2, 0), heartbeat, ch1.ack(3, multiple))),
			want: []string{"Consuming q", "Delivered #0 q", "Delivered #1 q", "Delivered q", "Delivered #3 q", "Acked #1 q", "Acked #0 q", "Acked q"},
		},
		{
			name: "after an unknown tag the broker discards the rest",
			traffic: join(consuming, broker(ch1.deliver(1, 0)), service(ch1.ack(9, multiple), ch1.ack(1, 0), ch1.publish(0, 0)),
				broker(ch1.close("unknown tag"))),
			want: []string{"Consuming q", "Delivered #0 q", "ChannelFailed unknown tag", "Released #0 q", "Cancelled q"},
		},
		{
			name: "frames of two channels interleave",
			traffic: join(consuming, service(ch2.open(), ch2.consume("r", "c", consumeNoWait)),
				broker(ch1.deliverMethod("c", 1), ch2.deliver(1, 5), ch1.message(4)), service(ch2.ack(1, 0))),
			want: []string{"Consuming q", "Consuming r", "Delivered #5 r", "Delivered #4 q", "Acked #5 r"},
		},
		{
			name: "a delivery in flight during a close is released",
			traffic: join(consuming, broker(ch1.deliver(1, 0)), service(ch1.close("")), broker(ch1.deliver(2, 1)), service(ch1.ack(2, 0)),
				broker(ch1.method(frame.ChannelCloseOk))),
			want: []string{"Consuming q", "Delivered #0 q", "Released #0 q", "Delivered #1 q", "Released #1 q", "Cancelled q"},
		},
		{
			name: "a late close-ok does not end the next channel with that number",
			traffic: join(opened, service(ch1.close("")), broker(ch1.close("failed")), service(ch1.method(frame.ChannelCloseOk), ch1.open()),
				broker(ch1.method(frame.ChannelCloseOk)), service(ch1.publish(1, 0))),
			want: []string{"ChannelFailed failed", "Published #1 x/retry"},
		},
		{
			name:    "a delivery in flight during a recover is released",
			traffic: join(consuming, service(ch1.method(frame.BasicRecover, 1)), broker(ch1.deliver(1, 0), ch1.method(frame.BasicRecoverOk), ch1.deliver(2, 1))),
			want:    []string{"Consuming q", "Delivered #0 q", "Released #0 q", "Delivered #1 q"},
		},
		{
			name:    "a delivery in flight during a cancel has its queue",
			traffic: join(consuming, service(ch1.method(frame.BasicCancel, "c", 1)), broker(ch1.deliver(1, 0)), service(ch1.ack(1, 0))),
			want:    []string{"Consuming q", "Cancelled q", "Delivered #0 q", "Acked #0 q"},
		},
		{
			name: "the broker names consumers, also with no-wait",
			traffic: join(opened, service(ch1.consume("a", "", 0), ch1.consume("b", "mine", 0), ch1.consume("silent", "", consumeNoWait|noAck)),
				broker(ch1.method(frame.BasicConsumeOk, "mine"), ch1.method(frame.BasicConsumeOk, "c"), ch1.deliver(1, 0),
					ch1.deliverMethod("untold", 2), ch1.message(1))),
			want: []string{"Consuming silent auto", "Consuming b", "Consuming a", "Delivered #0 a", "Delivered #1 silent auto"},
		},
		{
			name: "confirms count from confirm.select, in any order",
			traffic: join(opened, service(ch1.publish(0, 0), ch1.method(frame.ConfirmSelect, 0), ch1.publish(1, mandatory), ch1.publish(2, mandatory),
				ch1.method(frame.ConfirmSelect, 0), ch1.publish(3, 0), ch1.publish(4, 0)),
				broker(ch1.method(frame.BasicNack, uint64(3), 0), returned, ch1.ack(4, multiple))),
			want: []string{
				"Published #0 x/retry", "Published #1 x/retry mandatory confirming", "Published #2 x/retry mandatory confirming",
				"Published #3 x/retry confirming", "Published #4 x/retry confirming",
				"Nacked #3 x/retry", "Returned #2 x/retry", "Confirmed #1 x/retry", "Confirmed #4 x/retry",
			},
		},
		{
			name: "an open transaction is released with its connection",
			traffic: join(consuming, broker(ch1.deliver(1, 0)), service(ch1.method(frame.TxSelect), ch1.publish(0, 0), ch1.ack(1, 0)),
				broker(ch0.fail(320, "CONNECTION_FORCED", 0))),
			want: []string{"Consuming q", "Delivered #0 q", "Released #0 q", "Cancelled q", "Disconnected CONNECTION_FORCED"},
		},
		{
			name: "a global limit changes running consumers before 4.3",
			traffic: join(broker(version("4.2.1")), opened, service(ch1.qos(10, 0), ch1.consume("q", "c", consumeNoWait), ch1.qos(20, global), ch1.qos(4, global),
				ch1.qos(7, 0))),
			want: []string{"Consuming q prefetch=10", "PrefetchChanged q prefetch=4", "PrefetchChanged q prefetch=10"},
		},
		{
			name: "a global limit is one per consumer since 4.3",
			traffic: join(broker(version("4.3.0")), opened, service(ch1.qos(10, global), ch1.consume("q", "c", consumeNoWait), ch1.qos(4, global),
				ch1.consume("r", "d", consumeNoWait))),
			want: []string{"Consuming q prefetch=10", "Consuming r prefetch=4"},
		},
	}
}

func idScenarios() []scenario {
	delivery := func(p frame.Publish) script {
		return join(consuming, broker(ch1.deliverMethod("c", 1), ch1.content(&p)))
	}
	inBody := envelope.IDPlace{Body: []string{"data", "id"}}
	body := []byte(`{"pad":"` + strings.Repeat("x", 10_000) + `","data":{"id":"` + idOf(7) + `"}}`)
	own, foreign := []string{"Consuming q", "Delivered #7 q"}, []string{"Consuming q", "Delivered q"}
	return []scenario{
		{"id in correlation_id", envelope.IDPlace{Correlation: true}, delivery(frame.Publish{MessageID: idOf(1), CorrelationID: idOf(7)}), own},
		{"id in a header", envelope.IDPlace{Header: "id"}, delivery(frame.Publish{Headers: func(f *frame.Fields) {
			f.Text("id", idOf(7))
			f.Text("parent", idOf(1))
		}}), own},
		{"id in a body of three frames", inBody, delivery(frame.Publish{MessageID: idOf(1), Body: body}), own},
		{"message_id if the body is broken", inBody, delivery(frame.Publish{MessageID: idOf(7), Body: []byte("{")}), own},
		{"message_id if the header is missing", envelope.IDPlace{Header: "id"}, delivery(frame.Publish{MessageID: idOf(7)}), own},
		{"another id in the place", envelope.IDPlace{Correlation: true}, delivery(frame.Publish{MessageID: idOf(7), CorrelationID: "other"}), foreign},
		{"id of another run", envelope.IDPlace{}, delivery(frame.Publish{MessageID: envelope.Identity{Run: "other", Seq: 7}.MessageID(time.Now())}), foreign},
	}
}

func blindScenarios() []scenario {
	blind := func(name string, frames script, reason string) scenario {
		traffic := join(consuming, broker(ch1.deliver(1, 0)), frames, service(ch1.ack(1, 0)))
		return scenario{name: name, traffic: traffic, want: []string{"Consuming q", "Delivered #0 q", "Blind " + reason}}
	}
	return []scenario{
		blind("no end octet", service(bytes.Replace(heartbeat, []byte{0xCE}, []byte{0}, 1)), "malformed AMQP frame: missing frame-end octet"),
		blind("a short method", service(ch1.method(frame.BasicAck)), "malformed AMQP frame: truncated value"),
		blind("an unknown frame type", broker(rawFrame(9, 1, nil)), errFrameType.Error()),
		blind("content without a method", service(ch1.message(1)), errContentOrder.Error()),
		blind("a method inside content", broker(ch1.deliverMethod("c", 2), ch1.deliver(3, 1)), errContentOrder.Error()),
		blind("a tag used twice", broker(ch1.deliver(1, 1)), errTagOrder.Error()),
		blind("an unknown consumer", broker(ch1.deliverMethod("other", 2)), errUnknownConsumer.Error()),
		blind("a response without a request", broker(ch1.method(frame.BasicGetEmpty, "")), errUnrequested.Error()),
		blind("recover-async", service(ch1.method(frame.BasicRecoverAsync, 1)), errRecoverAsync.Error()),
	}
}

func TestScenarios(t *testing.T) {
	t.Parallel()
	for _, s := range scenarios() {
		t.Run(s.name, func(t *testing.T) {
			o := newOffline(s.place)
			play(t, o.session, s.traffic, nil)
			o.expect(t, s.want...)
			expectEmpty(t, o.session)
		})
	}
}

func TestTrace_leavesTheIDWhereItIs(t *testing.T) {
	t.Parallel()
	for _, s := range idScenarios() {
		t.Run(s.name, func(t *testing.T) {
			o, traced := newOffline(s.place), 0
			o.tracker.trace = func(*envelope.Content) Origin {
				traced++
				return Origin{}
			}
			play(t, o.session, s.traffic, nil)
			o.expect(t, s.want...)
			if traced != 1 {
				t.Errorf("%d messages were traced, want 1", traced)
			}
		})
	}
}

func TestAnySplitGivesTheSameEvents(t *testing.T) {
	t.Parallel()
	for _, s := range scenarios() {
		complete := newOffline(s.place)
		play(t, complete.session, s.traffic, nil)
		for seed := range uint64(100) {
			random, parts := rand.New(rand.NewPCG(seed, 0)), newOffline(s.place)
			play(t, parts.session, s.traffic, func() int { return 1 + random.IntN(1<<(seed%10)) })
			if !slices.Equal(parts.all(), complete.all()) {
				t.Fatalf("%s, seed %d:\n%+v\nwant:\n%+v", s.name, seed, parts.all(), complete.all())
			}
		}
	}
}

func TestEventsHaveTheirTimeAndOrigin(t *testing.T) {
	t.Parallel()
	o := newOffline(envelope.IDPlace{})
	play(t, o.session, join(consuming, broker(ch1.deliver(1, 5))), nil)
	o.tracker.now = func() time.Time { return time.Unix(2, 0) }
	play(t, o.session, service(ch1.ack(1, 0)), nil)
	want := Event{Kind: Acked, At: time.Unix(2, 0), Connection: 1, Channel: 1, Seq: 5, Queue: "q", DeliveredAt: time.Unix(1, 0)}
	if all := o.all(); all[0].Kind != Connected || all[len(all)-1] != want {
		t.Errorf("events %+v, want Connected first and %+v last", all, want)
	}
}

// TestRandomSettlements compares the tracking of tags with a plain list.
func TestRandomSettlements(t *testing.T) {
	t.Parallel()
	for seed := range uint64(20) {
		random, o := rand.New(rand.NewPCG(seed, 1)), newOffline(envelope.IDPlace{})
		play(t, o.session, consuming, nil)
		var unacked, want, got []int64 // the sequence is the tag
		for tag := int64(1); tag < 500; tag++ {
			play(t, o.session, broker(ch1.deliver(uint64(tag), tag)), nil)
			if unacked = append(unacked, tag); random.IntN(3) == 0 {
				continue
			}
			last := random.IntN(len(unacked))
			first, flags := last, 0
			if random.IntN(20) == 0 {
				first, flags = 0, multiple
			}
			play(t, o.session, service(ch1.ack(uint64(unacked[last]), flags)), nil)
			want = append(want, unacked[first:last+1]...)
			unacked = slices.Delete(unacked, first, last+1)
		}
		for _, e := range o.all() {
			if e.Kind == Acked {
				got = append(got, e.Seq)
			}
		}
		if n := o.tracker.unacked.snapshot()["q"]; !slices.Equal(got, want) || n != len(unacked) {
			t.Fatalf("seed %d: acked %v with %d unacked, want %v with %d", seed, got, n, want, len(unacked))
		}
	}
}

func TestSession_missedHeartbeats(t *testing.T) {
	t.Parallel()
	tuned := func(seconds uint16) script {
		return join(consuming, service(ch0.method(frame.ConnectionTuneOk, uint16(0), uint32(0), seconds)), broker(ch1.deliver(1, 0)))
	}
	for name, tt := range map[string]struct {
		traffic  script
		silence  time.Duration
		closedBy direction
		want     time.Duration
	}{
		"silent for the timeout": {tuned(2), 3 * time.Second, fromBroker, 2 * time.Second},
		"heard from in time":     {tuned(2), time.Second, fromBroker, 0},
		"without heartbeats":     {tuned(0), time.Hour, fromBroker, 0},
		"closed by the service":  {tuned(2), 3 * time.Second, fromService, 0},
		"blocked by an alarm":    {join(tuned(2), broker(ch0.method(frame.ConnectionBlocked, "low on memory"))), time.Hour, fromBroker, 0},
	} {
		o := newOffline(envelope.IDPlace{})
		play(t, o.session, tt.traffic, nil)
		o.tracker.now = func() time.Time { return time.Unix(1, 0).Add(tt.silence) }
		o.closed(tt.closedBy)
		o.closed(fromBroker)
		if got := o.missedHeartbeat(); got != tt.want {
			t.Errorf("%s: the missed timeout is %v, want %v", name, got, tt.want)
		}
	}
}

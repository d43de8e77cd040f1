package kafka

import (
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
	"spillway/internal/testutil/must"
)

func testLayout(t *testing.T) *layout {
	t.Helper()
	s := rabbittest.Settings("4")
	s.Tiers = []time.Duration{time.Second}
	plan := must.Get(topology.Build(s))(t)
	return newLayout("run", plan)
}

func TestRecordOf_copyKeepsOnlyProducerHeaders(t *testing.T) {
	t.Parallel()
	l := testLayout(t)
	original := broker.Message{
		Exchange: l.plan.Orders, RoutingKey: "order.created", Key: "order-1", MessageID: "m-1", Headers: envelope.Headers{Run: "r", Seq: 7, Retries: 1},
		Extras: &broker.Own{ContentEncoding: "gzip", ReplyTo: "answers", AppID: "shop", Headers: []broker.Header{{Key: "tenant", Value: " a\nb"}}}, Body: []byte("{}"),
	}
	q := l.route(original.Exchange, original.RoutingKey)
	r := recordOf(q.topic, &original)
	original.Body[0] = 'x' // the caller may reuse the body
	r.Headers = append(r.Headers, kgo.RecordHeader{Key: "x-delivery-count", Value: []byte("5")})
	d := l.deliveryOf(q, r)
	if q.topic != "run.inventory.orders" || string(r.Key) != "order-1" || string(d.Body) != "{}" || d.Exchange != l.plan.Orders || d.RoutingKey != "order.created" || d.Headers != original.Headers {
		t.Errorf("in topic %s, record %+v is delivered as %+v", q.topic, r, d)
	}
	again := recordOf("t", &broker.Message{Baggage: d.Baggage, Headers: envelope.Headers{Seq: envelope.NoSeq}})
	got := map[string]string{}
	for _, h := range again.Headers {
		got[h.Key] = string(h.Value)
	}
	if want := map[string]string{"content-encoding": "gzip", "reply-to": "answers", "app-id": "shop", "tenant": " a\nb"}; !reflect.DeepEqual(got, want) {
		t.Errorf("the copy has %v, want %v", got, want)
	}
}

func TestLayout_retryTier(t *testing.T) {
	t.Parallel()
	l := testLayout(t)
	tier := l.plan.TierQueues()[0]
	q := l.route(l.plan.Retry, tier.RoutingKey)
	r := recordOf(q.topic, &broker.Message{Exchange: l.plan.Retry, RoutingKey: tier.RoutingKey})
	r.Timestamp = time.UnixMilli(1000)
	if d := l.deliveryOf(q, r); d.Exchange != "" || d.RoutingKey != l.plan.Work {
		t.Errorf("it comes by key %q of exchange %q", d.RoutingKey, d.Exchange)
	}
	if due := q.due(r, time.Now()); due.Before(time.UnixMilli(2001)) || due.After(time.UnixMilli(2002)) {
		t.Errorf("written at the end of its millisecond, it is due at %v", due)
	}
	work := l.queues[l.plan.Work]
	if topics := l.topics(work); len(topics) != 2 || q.group != work.group || l.queues[l.plan.Parking].group == work.group {
		t.Errorf("consumers of the work queue read %v", topics)
	}
}

func TestParked_keepsFirstTimestamp(t *testing.T) {
	t.Parallel()
	l, before := testLayout(t), time.Now().Truncate(time.Microsecond)
	park := func(d *broker.Delivery) *broker.Delivery {
		return l.deliveryOf(l.queues[l.plan.Parking], recordOf("t", parkedCopyOf(d, "failed")))
	}
	first := park(&broker.Delivery{MessageID: "m-1", Body: []byte("{}")})
	second := park(first)
	if at := (admin.Defaults("")).DiedAt(second); at.Before(before) || at.After(time.Now()) || !reflect.DeepEqual(first, second) || second.RoutingKey != "failed" {
		t.Errorf("parked at %v, as %+v and then %+v", at, first, second)
	}
}

func TestSlot_reuse(t *testing.T) {
	t.Parallel()
	l := testLayout(t)
	one := slot{record: &kgo.Record{}}
	work := l.queues[l.plan.Work]
	pack := func(m *broker.Message) *broker.Delivery {
		return l.deliveryOf(work, one.pack(work.topic, m))
	}
	pack(&broker.Message{RoutingKey: "order.created", Key: "order-1", MessageID: "m-1", Headers: envelope.Headers{Run: "r", Seq: 1, Retries: 3}, Body: []byte("longer")})
	before := one.record
	one.reset(true)
	short := broker.Message{RoutingKey: "a", MessageID: "m-2", Headers: envelope.Headers{Seq: 2}, Body: []byte("{}")}
	again := pack(&short)
	if fresh := l.deliveryOf(work, recordOf(work.topic, &short)); one.record != before || one.record.Key != nil || !reflect.DeepEqual(again, fresh) {
		t.Errorf("with key %q it comes as %+v, want %+v", one.record.Key, again, fresh)
	}
	one.reset(false)
	if one.record == before || one.bytes != nil {
		t.Error("the buffers of an unconfirmed message are reused while franz-go may still read them")
	}
}

func TestRecordOf_verbatimKeepsKeyAndHeaders(t *testing.T) {
	t.Parallel()
	l := testLayout(t)
	sent := &kgo.Record{Key: []byte("order-1"), Headers: []kgo.RecordHeader{{Key: "x-sent-at", Value: []byte("noon")}, {Key: "tag", Value: []byte{0}}, {Key: "tag"}}}
	d := l.deliveryOf(l.work(), recordOf("lot", parkedCopyOf(l.deliveryOf(l.work(), sent), "failed")))
	got := recordOf("work", &broker.Message{RoutingKey: "work", Verbatim: true, Native: d.Native, Headers: envelope.Headers{RedrivenAt: 7}})
	if len(got.Headers) != 6 || !reflect.DeepEqual(got.Headers[1:4], sent.Headers) || string(got.Key) != "order-1" || got.Value != nil {
		t.Errorf("the copy is %+v", got)
	}
}

package jetstream

import (
	"maps"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
)

func FuzzQuoted(f *testing.F) {
	for _, text := range []string{"", "plain", " spaces ", "two\r\nlines", `"quoted"`, `"`, "é", "\xff", "\x00"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		value := quoted(text)
		if strings.ContainsAny(value, "\r\n") || strings.TrimSpace(value) != value {
			t.Errorf("%q is written as %q, which the client library changes", text, value)
		}
		if got := broker.Unquoted(value); got != text {
			t.Errorf("%q came back as %q", text, got)
		}
	})
}

func FuzzEscapeKey(f *testing.F) {
	for _, key := range []string{"order.created", "", ".", "a..b", "a b", "*", ">", "100%", "%41", "é"} {
		f.Add(key)
	}
	f.Fuzz(func(t *testing.T, key string) {
		part := escapeKey(key)
		if strings.ContainsAny(part, " \t\r\n*>") || strings.Contains("."+part+".", "..") {
			t.Errorf("%q is written as %q, which is no part of a subject", key, part)
		}
		if got := unescapeKey(part); got != key {
			t.Errorf("%q came back as %q", key, got)
		}
	})
}

func TestHeaders_copyKeepsOnlyProducerHeaders(t *testing.T) {
	t.Parallel()
	q := &queue{Queue: topology.Queue{Name: "work"}, subject: "run.work", exchange: "orders"}
	original := broker.Message{
		MessageID: "m-1", Headers: envelope.Headers{Run: "r", Seq: 7, Retries: 1},
		Extras: &broker.Own{ContentEncoding: "gzip", ReplyTo: "answers", AppID: "shop", Headers: []broker.Header{{Key: "tenant", Value: " a\nb"}}},
	}
	var h headerBuilder
	sent := maps.Clone(h.build(&original))
	sent["Nats-Schedule"], sent["x-delivery-count"] = []string{"@at now"}, []string{"5"}
	d := deliveryOf(q, &nats.Msg{Subject: "run.work.order.created", Header: sent}, 3, time.Now())
	if d.Exchange != "orders" || d.RoutingKey != "order.created" || d.DeliveryCount != 2 || d.Headers != original.Headers {
		t.Errorf("delivered is %+v", d)
	}
	got := maps.Clone(h.build(&broker.Message{Baggage: d.Baggage, Headers: envelope.Headers{Seq: envelope.NoSeq}}))
	want := nats.Header{"content-encoding": {"gzip"}, "reply-to": {"answers"}, "app-id": {"shop"}, "tenant": {`" a\nb"`}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the copy has %v, want %v", got, want)
	}
}

func TestParkedHeader_keepsFirstTimestamp(t *testing.T) {
	t.Parallel()
	before := time.Now().Truncate(time.Microsecond)
	first := parkedHeader(nats.Header{"Nats-Pin-Id": {"x"}, broker.HeaderMessageID: {"m-1"}})
	second := parkedHeader(first)
	d := deliveryOf(&queue{}, &nats.Msg{Header: second}, 1, time.Now())
	if at := admin.Defaults("").DiedAt(d); at.Before(before) || at.After(time.Now()) || !reflect.DeepEqual(first, second) || len(first) != 2 {
		t.Errorf("parked at %v, with %v and then %v", at, first, second)
	}
}

func TestHeaders_verbatimCopy(t *testing.T) {
	t.Parallel()
	want := nats.Header{"x-sent-at": {"noon"}, "tag": {"a", "b"}, "etag": {`"7"`}, "timestamp": {"today"}, "expiration": {"500"}}
	sent := maps.Clone(want)
	sent["Nats-Msg-Id"], want["x-redriven-at"] = []string{"1"}, []string{"7"}
	d := deliveryOf(&queue{}, &nats.Msg{Header: sent}, 1, time.Now())
	if got := new(headerBuilder).build(&broker.Message{Verbatim: true, Native: d.Native, Headers: envelope.Headers{RedrivenAt: 7}}); !reflect.DeepEqual(got, want) {
		t.Errorf("the copy has %v, want %v", got, want)
	}
}

package publish_test

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/testutil/must"
	"spillway/loadgen/publish"
	"spillway/loadgen/template"
)

func parse(tb testing.TB, text string, f template.Format) *template.Template {
	tb.Helper()
	return must.Get(template.Parse("text", text, f))(tb)
}

func templates(tb testing.TB) *publish.Templates {
	tb.Helper()
	return &publish.Templates{
		Factory: factory(), Bodies: []publish.Body{
			{Text: parse(tb, `{"id": {{id}}, "at": {{now}}, "sku": {{sku}}, "count": {{int 1 5}}, "shop": "{{pick "a" "b"}}"}`, template.JSON)},
		},
		RoutingKey: parse(tb, "order.{{pick \"created\"}}", template.Plain),
		Properties: []publish.Named{
			{Name: "app_id", Text: parse(tb, "shop", template.Plain)}, {Name: "content_type", Text: parse(tb, "application/json", template.Plain)},
			{Name: "correlation_id", Text: parse(tb, "c-{{seq}}", template.Plain)},
		},
		Headers: []publish.Named{{Name: "tenant", Text: parse(tb, "t{{int 3 3}}", template.Plain)}},
	}
}

func TestAMessageOfTheUsersHasNothingOfOurs(t *testing.T) {
	t.Parallel()
	f := templates(t)
	var m, again broker.Message
	f.Make(&m, nil, 7, time.Second, 2*time.Second)
	f.Make(&again, nil, 7, time.Second, 3*time.Second)
	if string(m.Body) != string(again.Body) || m.MessageID != again.MessageID {
		t.Error("published again, it is another message")
	}
	if m.RoutingKey != "order.created" || m.ContentType != "application/json" || m.CorrelationID != "c-7" || m.Extras.AppID != "shop" ||
		!slices.Equal(m.Extras.Headers, []broker.Header{{Key: "tenant", Value: "t3"}}) || m.Headers != (envelope.Headers{Seq: envelope.NoSeq}) {
		t.Errorf("message %+v, %+v", m, m.Extras)
	}
	if sku, _ := f.Order(7); !bytes.Contains(m.Body, []byte(`"sku": "`+sku+`"`)) {
		t.Errorf("%s is not in %s", sku, m.Body)
	}
	if seq := envelope.Sequence(f.Run, &m.Headers, m.MessageID); seq != 7 {
		t.Errorf("its id says that it is number %d", seq)
	}
}

func TestTemplates_contentsKeepTheID(t *testing.T) {
	t.Parallel()
	f := templates(t)
	f.Contents = []int64{7, 3}
	for seq, content := range []string{"c-7", "c-3", "c-2"} {
		var m broker.Message
		f.Make(&m, nil, int64(seq), time.Second, time.Second)
		if m.CorrelationID != content || envelope.Sequence(f.Run, &m.Headers, m.MessageID) != int64(seq) {
			t.Errorf("message %d has the id %s and the content %s, want %s", seq, m.MessageID, m.CorrelationID, content)
		}
	}
}

func TestAMessageOfTheUsersSaysToWhichTraceItBelongsWhereTracesAreMade(t *testing.T) {
	t.Parallel()
	f := templates(t)
	f.Traced = 10
	own := *f
	own.Headers = []publish.Named{{Name: "traceparent", Text: parse(t, "mine", template.Plain)}}
	for _, seq := range []int64{7, 20} {
		var m broker.Message
		f.Make(&m, nil, seq, time.Second, time.Second)
		id, _ := envelope.ParseUUID(m.MessageID)
		if want := id.Trace().Parent(seq == 20); m.Headers != (envelope.Headers{Seq: envelope.NoSeq, TraceParent: want}) {
			t.Errorf("message %d has the headers %+v, want the trace %s", seq, m.Headers, want)
		}
		if own.Make(&m, nil, seq, time.Second, time.Second); m.Headers.TraceParent != "" {
			t.Errorf("message %d has a trace of ours beside its own", seq)
		}
	}
}

func TestTheIDOfAMessageIsWhereTheProfileWantsIt(t *testing.T) {
	t.Parallel()
	for _, place := range []string{"message_id", "correlation_id", "header:x-id", "body:/id"} {
		f := templates(t)
		f.ID, _ = envelope.ParseIDPlace(place)
		if f.ID.Correlation {
			f.Properties = nil
		}
		var m broker.Message
		f.Make(&m, nil, 7, time.Second, time.Second)
		header := func(name string) (text string) {
			for _, h := range m.Extras.Headers {
				if h.Key == name {
					text += h.Value
				}
			}
			return text
		}
		for _, id := range []string{m.MessageID, f.ID.Find(m.MessageID, m.CorrelationID, header, m.Body)} {
			if seq := envelope.Sequence(f.Run, &m.Headers, id); seq != 7 {
				t.Errorf("%s: the id %q is that of message %d", place, id, seq)
			}
		}
	}
}

func TestEventsAboutAnOrderComeInTurn(t *testing.T) {
	t.Parallel()
	f := templates(t)
	f.Versions, f.Open = 3, 2
	f.Bodies = []publish.Body{{Text: parse(t, "{{order}}.{{version}} ", template.Plain)}}
	said := ""
	for seq := range int64(8) {
		var m broker.Message
		f.Make(&m, nil, seq, time.Second, time.Second)
		said += string(m.Body)
	}
	if want := "0.1 1.1 0.2 1.2 0.3 1.3 2.1 3.1 "; said != want {
		t.Errorf("orders and versions are %q, want %q", said, want)
	}
}

func BenchmarkTemplates(b *testing.B) {
	f, m, body := templates(b), broker.Message{}, []byte(nil)
	b.ReportAllocs()
	for seq := int64(0); b.Loop(); seq++ {
		body = f.Make(&m, body, seq, time.Second, time.Second)
	}
}

package broker_test

import (
	"reflect"
	"testing"

	"spillway/internal/broker"
	"spillway/internal/envelope"
)

// table holds the headers of a message.
type table map[string]string

func (t table) Text(key, value string) { t[key] = value }

func (t table) Integer(string, int64) { panic("no header here is a number") }

func FuzzForeignHeaderRoundTrip(f *testing.F) {
	for _, text := range []string{"", "plain", " spaces ", "two\r\nlines", `"quoted"`, `"`, "é", "\xff", "\x00"} {
		f.Add(text, text)
	}
	f.Fuzz(func(t *testing.T, key, value string) {
		key = "their " + key // none of spillway's headers has this prefix
		want := table{key: value, "tenant": "a", broker.HeaderMessageID: "m-1"}
		var d broker.Delivery
		var r broker.HeaderReader
		for key, value := range want {
			r.Read(&d, key, value)
		}
		r.Finish(&d)
		if d.MessageID != "m-1" || d.Headers.Seq != envelope.NoSeq || broker.BaggageHeader(d.Baggage, key) != value || broker.BaggageHeader(d.Baggage, "owner") != "" {
			t.Errorf("%q: %q came as %+v", key, value, d)
		}
		got := table{}
		(&broker.Message{MessageID: d.MessageID, Headers: d.Headers, Baggage: d.Baggage}).WriteHeaders(got)
		if !reflect.DeepEqual(got, want) {
			t.Errorf("the copy has %q, want %q", got, want)
		}
	})
}

func TestFindID(t *testing.T) {
	t.Parallel()
	place := &envelope.IDPlace{Body: []string{"id"}}
	copied := table{broker.HeaderMessageID: "header"}
	for name, row := range map[string]struct {
		headers    table
		body, want string
	}{
		"an intact body":                   {copied, `{"id": "body"}`, "body"},
		"a truncated body":                 {copied, `{"id": "bo`, "header"},
		"a body without the field":         {copied, `{}`, "header"},
		"a truncated body, and no headers": {nil, `{"id": "bo`, ""},
	} {
		if got := broker.FindID(place, func(name string) string { return row.headers[name] }, []byte(row.body)); got != row.want {
			t.Errorf("%s: %q, want %q", name, got, row.want)
		}
	}
}

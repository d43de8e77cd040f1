package publish_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/loadgen/publish"
)

func TestABodyIsSpoiltInItsWay(t *testing.T) {
	t.Parallel()
	const order = ` {"version": 1, "order": {"sku" : "a" , "count":2}, "schema": "v1.0", "kind": "first", "gone": null}` + "\n\n\n"
	for _, row := range []struct{ kind, field, body, want string }{
		{publish.BadJSON, "", `{"a": 1}` + "\n\n\n\n\n\n\n\n\n", `{"a"`},
		{publish.BadJSON, "", "<a>b</a>", "<a>b"},
		{publish.BadJSON, "", "12", "only JSON and XML can be made invalid by truncation"},
		{publish.MissingField, "/order/sku", order, strings.Replace(order, `"sku" : "a" ,`, "", 1)},
		{publish.MissingField, "/order/count", order, strings.Replace(order, ` , "count":2`, " ", 1)},
		{publish.MissingField, "/order", order, strings.Replace(order, `, "order": {"sku" : "a" , "count":2}`, "", 1)},
		{publish.MissingField, "/a", `{ "a" : [1]  }`, "{   }"},
		{publish.MissingField, "/order/price", order, "there is no field /order/price"},
		{publish.MissingField, "/a", "a,b", "there is no field /a"},
		{publish.MissingField, "/0/1", `[["a", 2], {}, {}]`, `[["a"], {}, {}]`},
		{publish.MissingField, "/0/0", `[[ "a" , 2], {}, {}]`, `[[2], {}, {}]`},
		{publish.MissingField, "/0/2", `[["a", 2], {}, {}]`, "there is no field /0/2"},
		{publish.OutOfRange, "/1/count", `[[], {"count": 2}, {}]`, `[[], {"count": 2000000000}, {}]`},
		{publish.UnknownSchema, "/version", order, strings.Replace(order, `"version": 1`, `"version": 991`, 1)},
		{publish.UnknownSchema, "/schema", order, strings.Replace(order, "v1.0", "v991.0", 1)},
		{publish.UnknownSchema, "/kind", order, strings.Replace(order, "first", "first99", 1)},
		{publish.UnknownSchema, "/gone", order, "the field is neither a number nor a string"},
		{publish.OutOfRange, "/order/count", order, strings.Replace(order, `"count":2`, `"count":2000000000`, 1)},
		{publish.OutOfRange, "/price", `{"price": "-12.50"}`, `{"price": "2000000000"}`},
		{publish.OutOfRange, "/order/sku", order, "the field is not a number"},
		{publish.OutOfRange, "/gone", order, "the field is not a number"},
		{publish.EmptyID, "/order/sku", order, strings.Replace(order, `"sku" : "a" ,`, "", 1)},
		{publish.UnknownSchema, "/order", order, "the field is neither a number nor a string"},
	} {
		place, _ := envelope.ParseIDPlace("body:" + row.field)
		bad := publish.Bad{Kind: row.kind, Field: place.Body}
		body, err := bad.Spoil([]byte(row.body))
		got := string(body)
		if err != nil {
			got = err.Error()
		}
		if got != row.want && strings.ReplaceAll(got, " ", "") != strings.ReplaceAll(row.want, " ", "") {
			t.Errorf("%s %s: %q, want %q", row.kind, row.field, got, row.want)
		}
		if sound := json.Valid(body); err == nil && sound != (row.kind != publish.BadJSON) {
			t.Errorf("%s %s: %q is sound JSON: %v", row.kind, row.field, got, sound)
		}
	}
}

func TestASpoiltMessageKeepsItsIDAndLeavesTheOthersAlone(t *testing.T) {
	t.Parallel()
	good, mixed := templates(t), templates(t)
	mixed.Bad = []publish.Bad{{Kind: publish.BadJSON, Share: 0.2}, {Kind: publish.MissingField, Share: 0.2, Field: []string{"sku"}}}
	kinds := map[string]int{}
	for seq := range int64(1000) {
		var m, as broker.Message
		mixed.Make(&m, nil, seq, time.Second, time.Second)
		good.Make(&as, nil, seq, time.Second, time.Second)
		kind := mixed.BadKind(seq)
		kinds[kind]++
		if same := string(m.Body) == string(as.Body); same != (kind == "") || m.MessageID != as.MessageID {
			t.Fatalf("message %d is to be %q: %s", seq, kind, m.Body)
		}
	}
	if kinds[publish.BadJSON] < 150 || kinds[publish.MissingField] < 150 || kinds[""] < 550 {
		t.Errorf("of 1000 messages %v are bad, want a fifth of each kind", kinds)
	}
}

func TestAMessageLosesItsIDWhereTheServiceLooksForIt(t *testing.T) {
	t.Parallel()
	for _, place := range []string{"correlation_id", "header:x-id", "body:/id"} {
		f := templates(t)
		f.ID, _ = envelope.ParseIDPlace(place)
		f.Bad = []publish.Bad{{Kind: publish.EmptyID, Share: 1, Field: f.ID.Body}}
		var m broker.Message
		f.Make(&m, nil, 7, time.Second, time.Second)
		header := func(name string) string {
			for _, h := range m.Extras.Headers {
				if h.Key == name {
					return "there"
				}
			}
			return ""
		}
		if id := f.ID.Find(m.MessageID, m.CorrelationID, header, m.Body); id != "" || !json.Valid(m.Body) {
			t.Errorf("%s has %q in %s", place, id, m.Body)
		}
		if seq := envelope.Sequence(f.Run, &m.Headers, m.MessageID); seq != 7 {
			t.Errorf("%s: the run finds it as message %d, want 7", place, seq)
		}
	}
}

func FuzzSpoil(f *testing.F) {
	f.Add("/a", []byte(`{"a": 1}`))
	f.Add("/a/b", []byte(`{"x": [{}], "a": {"b": "v1" , "c": 2}}`))
	f.Fuzz(func(t *testing.T, path string, body []byte) {
		place, err := envelope.ParseIDPlace("body:" + path)
		if err != nil || !json.Valid(body) {
			return
		}
		for _, kind := range []string{publish.BadJSON, publish.MissingField, publish.UnknownSchema, publish.OutOfRange, publish.EmptyID} {
			bad := publish.Bad{Kind: kind, Field: place.Body}
			got, err := bad.Spoil([]byte(string(body)))
			if sound := json.Valid(got); (err == nil && sound != (kind != publish.BadJSON)) || (err != nil && string(got) != string(body)) {
				t.Errorf("%s in %q: %q, %v", kind, body, got, err)
			}
		}
	})
}

package envelope

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"spillway/internal/testutil/must"
)

func sample() []byte {
	o := Order{
		ID: "018f0000-0000-7000-8000-000000000001", Type: TypeOrderCreated, SchemaVersion: 1, OccurredAt: time.Unix(1_767_225_600, 123_456_000),
		Producer: "spillway-loadgen", CorrelationID: "req-1", CausationID: "cmd-1", Aggregate: Aggregate{Type: "order", ID: "order-1", Version: 1},
		Data: Data{SKU: "sku-1", Count: 2},
	}
	return o.AppendJSON(nil, 512)
}

func TestScan_readsOwnBodies(t *testing.T) {
	t.Parallel()
	var want Order
	must.Do(t, json.Unmarshal(sample(), &want))
	got, ok := scan(sample())
	if !ok || got != want {
		t.Errorf("ok %v, got %+v\nwant %+v", ok, got, want)
	}
}

func TestScan_fallsBackOnOtherInput(t *testing.T) {
	t.Parallel()
	for name, change := range map[string][2]string{ // edits to a body that the fast path accepts
		"an escape":                     {`req-1`, `re\u0071-1`},
		"a byte outside ASCII":          {`req-1`, `räq-1`},
		"another case":                  {`"producer"`, `"Producer"`},
		"an unknown name":               {`"producer"`, `"extra":1,"producer"`},
		"a field less":                  {`"causation_id":"cmd-1",`, ``},
		"another order":                 {`"sku":"sku-1","count":2`, `"count":2,"sku":"sku-1"`},
		"a fraction":                    {`"count":2`, `"count":2.0`},
		"an exponent":                   {`"count":2`, `"count":2e0`},
		"a leading zero":                {`"count":2`, `"count":02`},
		"a negative number":             {`"count":2`, `"count":-2`},
		"a number too large to be sure": {`"count":2`, `"count":1000000000000000000`},
		"no number":                     {`"count":2`, `"count":`},
		"a null":                        {`"cmd-1"`, `null`},
		"a comma too many":              {`"count":2`, `"count":2,`},
		"a comma too few":               {`"cmd-1",`, `"cmd-1"`},
		"a pad of something else":       {`x"}`, `y"}`},
		"something behind it":           {`x"}`, `x"} x`},
		"a time that is none":           {`2026-01-01`, `2026-02-30`},
		"a time in another zone":        {`Z"`, `+01:00"`},
		"a field behind the pad":        {`x"}`, `x","id":"x"}`},
		"half of it":                    {`x"}`, ``},
	} {
		body := strings.Replace(string(sample()), change[0], change[1], 1)
		if o, ok := scan([]byte(body)); ok || body == string(sample()) {
			t.Errorf("%s: %s is read as %+v", name, body, o)
		}
	}
}

func TestScan_parsesTimestampsLikeEncodingJSON(t *testing.T) {
	t.Parallel()
	check := func(text string) {
		body := []byte(strings.Replace(string(sample()), "2026-01-01T00:00:00.123456Z", text, 1))
		var want Order
		err := json.Unmarshal(body, &want)
		if got, ok := scan(body); ok && (err != nil || got != want) {
			t.Fatalf("%q: scan gives %v, encoding/json gives %v, %v", text, got.OccurredAt, want.OccurredAt, err)
		}
	}
	for _, text := range []string{"2024-02-29T23:59:59.123456789Z", "2000-10-31T20:00:00Z"} {
		for at := range len(text) {
			check(text[:at] + text[at+1:])
			for c := range 256 {
				check(text[:at] + string([]byte{byte(c)}) + text[at+1:])
			}
		}
	}
}

// FuzzScan checks the fast path against encoding/json: both must decode the same from any input
// that the fast path accepts.
func FuzzScan(f *testing.F) {
	f.Add(sample())
	f.Add([]byte(` { "id" : "a" , "data":{ } ,"aggregate":{"version":12},"schema_version": 0 } `))
	f.Add([]byte(`{"id":"a","id":"b","data":{"sku":"x"},"data":{"count":3}}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		got, ok := scan(body)
		if !ok {
			return
		}
		var want Order
		if err := json.Unmarshal(body, &want); err != nil {
			t.Fatalf("%q was read as %+v, encoding/json says %v", body, got, err)
		}
		if !got.OccurredAt.Equal(want.OccurredAt) {
			t.Fatalf("%q: %v, encoding/json says %v", body, got.OccurredAt, want.OccurredAt)
		}
		if got.OccurredAt = want.OccurredAt; got != want {
			t.Fatalf("%q was read as %+v, encoding/json says %+v", body, got, want)
		}
	})
}

func BenchmarkDecode(b *testing.B) {
	body := sample()
	b.ReportAllocs()
	for b.Loop() {
		if _, err := Decode(body); err != nil { // package must would cost more than the measured call
			b.Fatal(err)
		}
	}
}

func scan(body []byte) (o Order, ok bool) {
	ok = o.scan(body)
	return o, ok
}

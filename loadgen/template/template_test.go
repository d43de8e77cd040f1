package template

import (
	"encoding/json"
	"encoding/xml"
	"reflect"
	"strings"
	"testing"
	"time"

	"spillway/internal/testutil/must"
)

func sample(seq int64) *Message {
	return &Message{
		Seed: 7, Seq: seq, ID: "01973b5c-0000-7000-8000-000000000001", Due: time.Date(2026, 7, 21, 9, 0, 0, 5e6, time.FixedZone("", 7200)),
		Order: 42, Version: 3, SKU: "sku-0007",
	}
}

func render(t *testing.T, text string, f Format, m *Message) string {
	t.Helper()
	parsed := must.Get(Parse("body", text, f))(t)
	return string(parsed.Append(nil, m))
}

func TestValuesAreThoseOfTheMessage(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"":                                  "",
		"no value":                          "no value",
		"{{id}}":                            "01973b5c-0000-7000-8000-000000000001",
		"{{seq}} {{order}}.{{version}}":     "5 42.3",
		"{{ now }}":                         "2026-07-21T07:00:00.005Z",
		"{{now_ms}}":                        "1784617200005",
		"{{seq 4}} {{order 1}} {{order 3}}": "0005 42 042",
		"{{run}}{{seq}}":                    "1000000005",
		"{{sku}}":                           "sku-0007",
		`{{"{{"}}seq{{"}}"}}`:               "{{seq}}",
		`{{pick "only"}}`:                   "only",
		"{{int 9 9}}":                       "9",
	} {
		if got := render(t, text, Plain, sample(5)); got != want {
			t.Errorf("%s gives %q, want %q", text, got, want)
		}
	}
}

func TestAMessageIsTheSameWhenItIsMadeAgain(t *testing.T) {
	t.Parallel()
	const text = `{{uuid}} {{uuid}} {{int 1 1000000}} {{int 1 1000000}} {{pick "a" "b" "c" "d"}}`
	first, again, other := render(t, text, Plain, sample(1)), render(t, text, Plain, sample(1)), render(t, text, Plain, sample(2))
	if first != again || first == other {
		t.Errorf("the same message gives\n%s\n%s\nand another one\n%s", first, again, other)
	}
	if f := strings.Fields(first); f[0] == f[1] || f[2] == f[3] {
		t.Errorf("two values of one message are the same: %s", first)
	}
}

func TestEveryNumberOfARangeComesAboutAsOften(t *testing.T) {
	t.Parallel()
	counts := map[string]int{}
	for seq := range int64(4000) {
		counts[render(t, "{{int -1 2}}", Plain, sample(seq))]++
	}
	for _, n := range []string{"-1", "0", "1", "2"} {
		if counts[n] < 900 || counts[n] > 1100 {
			t.Errorf("%s came %d times in 4000", n, counts[n])
		}
	}
	if len(counts) != 4 {
		t.Errorf("numbers: %v", counts)
	}
}

// awkward is text that would end a string, an element or a template early if it were not escaped.
const awkward = "a\"b\\c</x>&{{seq}}\n\u2028ä"

func TestATextStaysATextInJSON(t *testing.T) {
	t.Parallel()
	quoted := must.Get(json.Marshal(awkward))(t)
	body := render(t, `{"in \"a\" string": "<{{pick `+string(quoted)+`}}>", "alone": {{pick `+string(quoted)+`}}, "number": {{int 3 3}}, "id": {{id}}, "n":{"seq":{{seq}}}}`, JSON, sample(8))
	var got map[string]any
	if err := json.Unmarshal([]byte(body), &got); err != nil {
		t.Fatalf("%v: %s", err, body)
	}
	want := map[string]any{
		`in "a" string`: "<" + awkward + ">", "alone": awkward, "number": 3.0, "id": sample(8).ID, "n": map[string]any{"seq": 8.0},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s was read as %v", body, got)
	}
}

func TestATextStaysATextInXML(t *testing.T) {
	t.Parallel()
	quoted := must.Get(json.Marshal(strings.ReplaceAll(awkward, "\n", " ")))(t)
	body := render(t, `<x a="{{pick `+string(quoted)+`}}">{{pick `+string(quoted)+`}}</x>`, XML, sample(8))
	var got struct {
		A    string `xml:"a,attr"`
		Text string `xml:",chardata"`
	}
	if err := xml.Unmarshal([]byte(body), &got); err != nil {
		t.Fatalf("%v: %s", err, body)
	}
	if want := strings.ReplaceAll(awkward, "\n", " "); got.A != want || got.Text != want {
		t.Errorf("%s was read as %+v", body, got)
	}
}

func TestWhatIsWrongIsSaidWithItsLine(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`{{fill "a"}} {{fill "b"}}`: "body:1:2: replace {{fill ...}} with a; body:1:15: replace {{fill ...}} with b",
		"\n{{nothing}}":             "body:2:2: {{nothing}} is unknown. Known values: class, id, int, now, now_ms, order, pick, run, seq, sku, uuid, version",
		"{{seq 13}}":                "a width from 1 to 12",
		"{{run 1}}":                 "it takes no arguments",
		"{{int 1}}":                 "want a minimum and a maximum",
		"{{int 5 1}}":               "the range from 5 to 1 is empty",
		"{{int 1 2.5}}":             "2.5 is not an integer",
		"{{pick}}":                  "want the strings to choose from",
		"{{pick 1}}":                "put quotes around 1",
		"{{if seq}}x{{end}}":        "is not a value",
		"{{seq | printf}}":          "is not a value",
		"{{$x := 1}}":               "is not a value",
		"{{.Seq}}":                  "is not a value",
		"{{seq":                     "body:1: unclosed action",
		`{{template "other"}}`:      "is not a value",
	} {
		if _, err := Parse("body", text, Plain); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(`{"a": {{pick "x\"" "y"}}, "b": "{{id}}"}`)
	f.Add("{{- int 1 5 -}}")
	f.Fuzz(func(_ *testing.T, text string) {
		for _, format := range []Format{Plain, JSON, XML} {
			if parsed, err := Parse("body", text, format); err == nil {
				parsed.Append(nil, sample(1))
			}
		}
	})
}

func BenchmarkAppend(b *testing.B) {
	parsed := must.Get(Parse("body", `{"id": "{{id}}", "at": "{{now}}", "order": {{order}}, "sku": {{sku}}, "count": {{int 1 5}}, "tenant": "{{pick "a" "b"}}"}`, JSON))(b)
	m, dst := sample(1), []byte(nil)
	b.ReportAllocs()
	for b.Loop() {
		dst = parsed.Append(dst[:0], m)
	}
}

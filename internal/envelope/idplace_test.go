package envelope

import (
	"errors"
	"strings"
	"testing"
)

func TestIDPlace_find(t *testing.T) {
	t.Parallel()
	header := func(name string) string { return map[string]string{"x-order": "h", "a:b": "colon"}[name] }
	const body = `{"id": "b", "data": {"order": {"id": "deep"}, "a/b~c": "escaped", "number": 7, "list": [{"id": "x"}], "nothing": null}}`
	for place, want := range map[string]string{
		"": "m", "message_id": "m", "correlation_id": "c",
		"header:x-order": "h", "header:a:b": "colon", "header:other": "",
		"body:/id": "b", "body:/data/order/id": "deep", "body:/data/a~1b~0c": "escaped",
		"body:/data": "", "body:/data/number": "", "body:/data/nothing": "", "body:/data/nothing/id": "", "body:/data/list/0/id": "x",
		"body:/data/list/1/id": "", "body:/data/list/00/id": "", "body:/data/list/-/id": "", "body:/data/list/+0/id": "", "body:/other/id": "", "body:/id/id": "",
	} {
		p, err := ParseIDPlace(place)
		if err != nil {
			t.Errorf("%q: %v", place, err)
		}
		if got := p.Find("m", "c", header, []byte(body)); got != want {
			t.Errorf("%q gives %q, want %q", place, got, want)
		}
	}
}

func TestParseIDPlace_rejectsInvalidText(t *testing.T) {
	t.Parallel()
	for _, place := range []string{"id", "Message_id", "header", "header:", "header:" + strings.Repeat("x", 256), "body", "body:", "body:/", "body:id", " message_id"} {
		if p, err := ParseIDPlace(place); !errors.Is(err, ErrBadIDPlace) {
			t.Errorf("%q: %+v, %v", place, p, err)
		}
	}
}

func FuzzFindInBody(f *testing.F) {
	f.Add("/id", []byte(`{"id": "x"}`))
	f.Add("/a/b", []byte(`{"a": {"b": ["x"]}}`))
	f.Fuzz(func(_ *testing.T, path string, body []byte) {
		if p, err := ParseIDPlace("body:" + path); err == nil {
			p.Find("", "", nil, body)
		}
	})
}

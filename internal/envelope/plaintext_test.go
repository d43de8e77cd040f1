package envelope

import (
	"encoding/json"
	"slices"
	"testing"
)

func TestPlainTexts(t *testing.T) {
	t.Parallel()
	const body = ` {"id": "0194e0a2-1b2c-7000-8000-000000000001", "n": 1e999, "a/b" : "x\"" , "lines": [{"sku": "y", "count": "12"}, ""]} `
	var got []string
	for _, text := range PlainTexts([]byte(body)) {
		got = append(got, text.Path+" "+body[text.End-1:text.End+1])
	}
	if want := []string{`/a~1b ""`, `/lines/0/sku y"`, `/lines/1 ""`}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzPlainTexts(f *testing.F) {
	f.Add([]byte(`[{"a": "b\\", "": {}}, "c", null]`))
	f.Fuzz(func(t *testing.T, body []byte) {
		for _, text := range PlainTexts(body) {
			if spoiled := slices.Insert(slices.Clone(body), text.End, []byte(`\u0000`)...); body[text.End] != '"' || !json.Valid(spoiled) {
				t.Errorf("%s does not end at %d in %s", text.Path, text.End, body)
			}
		}
	})
}

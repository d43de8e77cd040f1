package envelope

import (
	"encoding/json"
	"testing"

	"spillway/internal/testutil/must"
)

func TestFindField(t *testing.T) {
	t.Parallel()
	const text = ` { "a" : 1 , "b":{"a":"two", "c" : [ {"a": 3} ] } ,"a~/b":null, "d": 5,"d" : true } `
	for path, want := range map[string][2]string{ // the whole field, and its value
		"/a": {`"a" : 1`, "1"}, "/b/a": {`"a":"two"`, `"two"`}, "/b/c": {`, "c" : [ {"a": 3} ]`, `[ {"a": 3} ]`},
		"/a~0~1b": {`,"a~/b":null`, "null"}, "/d": {`,"d" : true`, "true"}, "/e": {}, "/b/c/a": {}, "/a/a": {},
		"/b/c/0": {`{"a": 3}`, `{"a": 3}`}, "/b/c/0/a": {`"a": 3`, "3"}, "/b/c/1": {}, "/b/c/00": {}, "/0": {},
	} {
		place := must.Get(ParseIDPlace("body:" + path))(t)
		f, ok := FindField([]byte(text), place.Body)
		if got := [2]string{text[f.Begin:f.End], text[f.Value:f.End]}; got != want || ok != (want[1] != "") {
			t.Errorf("%s: %q, %v, want %q", path, got, ok, want)
		}
	}
	if _, ok := FindField([]byte(text), nil); ok {
		t.Error("no name leads to a field")
	}
}

// FuzzFindField checks the result against IDPlace.Find.
func FuzzFindField(f *testing.F) {
	f.Add("/a", []byte(`{"a": "x"}`))
	f.Add("/a/b", []byte(` {"a" : {"c":1,"b" :"\u00e4" }}`))
	f.Add("/0/1", []byte(`[[1 , "x"], {"0": 2}, {}]`))
	f.Fuzz(func(t *testing.T, path string, body []byte) {
		place, err := ParseIDPlace("body:" + path)
		if err != nil || !json.Valid(body) {
			return
		}
		field, ok := FindField(body, place.Body)
		var text string
		if ok && json.Unmarshal(body[field.Value:field.End], &text) != nil {
			text = ""
		}
		if want := place.Find("", "", nil, body); text != want {
			t.Errorf("%s in %s: %q, want %q", path, body, text, want)
		}
	})
}

package result

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
)

// Known reports whether the count at a path was measured. It is for integer fields, which cannot be
// nil.
func (r *Result) Known(path string) bool { return !slices.Contains(r.NotMeasured, path) }

// MarshalJSON writes null for the counts that were not measured.
func (r *Result) MarshalJSON() ([]byte, error) {
	type plain Result // the same fields without this method, to avoid recursion
	var out bytes.Buffer
	err := r.encodeAt(&out, reflect.ValueOf((*plain)(r)).Elem(), "")
	return out.Bytes(), err
}

// MessagesJSON returns the key "messages" of result.json.
func (r *Result) MessagesJSON() json.RawMessage {
	var out bytes.Buffer
	_ = r.encodeAt(&out, reflect.ValueOf(&r.Messages).Elem(), "messages") // counts always encode
	return out.Bytes()
}

// encodeAt writes the value at a path.
func (r *Result) encodeAt(out *bytes.Buffer, v reflect.Value, path string) error {
	if !r.Known(path) {
		out.WriteString("null")
		return nil
	}
	isBelow := func(nullPath string) bool { return path == "" || strings.HasPrefix(nullPath, path+".") }
	if v.Kind() != reflect.Struct || !slices.ContainsFunc(r.NotMeasured, isBelow) {
		e := json.NewEncoder(out)
		e.SetEscapeHTML(false) // the caller's encoder decides
		return e.Encode(v.Addr().Interface())
	}
	separator := "{"
	for _, k := range keysOf(v.Type()) {
		out.WriteString(separator + `"` + k.name + `":`)
		if err := r.encodeAt(out, v.Field(k.index), join(path, k.name)); err != nil {
			return err
		}
		separator = ","
	}
	out.WriteString("}")
	return nil
}

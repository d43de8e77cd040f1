package result

import (
	"reflect"
	"strings"
	"sync"
)

// key is a struct field that is encoded in JSON.
type key struct {
	name     string
	index    int
	typ      reflect.Type
	nullable bool // tagged result:"nullable": a nil list or map is unknown, and written as null
}

// knownKeys caches the keys by type, so that struct tags are parsed once.
var knownKeys sync.Map

// keysOf returns the keys of a struct in file order. The caller must not modify the slice.
func keysOf(t reflect.Type) []key {
	known, _ := knownKeys.Load(t)
	keys, found := known.([]key)
	if found {
		return keys
	}
	for i := range t.NumField() {
		f := t.Field(i)
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" && name != "-" {
			keys = append(keys, key{name, i, f.Type, f.Tag.Get("result") == "nullable"})
		}
	}
	knownKeys.Store(t, keys)
	return keys
}

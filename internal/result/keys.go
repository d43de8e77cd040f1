package result

import (
	"reflect"
	"strings"
	"sync"
)

// key is a field of a struct that JSON has.
type key struct {
	name     string
	index    int
	of       reflect.Type
	nullable bool // tagged result:"nullable": a nil list or map is unknown, and written as null
}

// knownKeys caches the keys by type, so that tags are not read again for each number of each run.
var knownKeys sync.Map

// keysOf returns the keys of a struct in the order of the file. They are to be read only.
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

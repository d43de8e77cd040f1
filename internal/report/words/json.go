package words

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
)

// FlattenJSON calls visit for each non-null value in a JSON text, with its dotted path. Invalid JSON
// has no values.
func FlattenJSON(text []byte, visit func(path string, value any)) {
	var root any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber() // keeps numbers as they were written
	if decoder.Decode(&root) == nil {
		walkJSON("", root, visit)
	}
}

func walkJSON(path string, v any, visit func(path string, value any)) {
	switch v := v.(type) {
	case map[string]any:
		for key, inner := range v {
			walkJSON(strings.TrimPrefix(path+"."+key, "."), inner, visit)
		}
	case []any:
		for i, inner := range v {
			walkJSON(fmt.Sprintf("%s.%d", path, i), inner, visit)
		}
	case nil:
	default:
		visit(path, v)
	}
}

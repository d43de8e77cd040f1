package profile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"reflect"
	"strings"
)

// SchemaURI is the dialect of the schema.
const SchemaURI = "https://json-schema.org/draft/2020-12/schema"

// durationPattern matches a non-negative duration in Go's notation, or a number of seconds.
const durationPattern = `^([0-9]+(\.[0-9]+)?|([0-9]+(\.[0-9]+)? *(ns|us|µs|ms|s|m|min|h|d) *)+)$`

// suffixPatterns match what may follow the digits of each quantity.
var suffixPatterns = map[Quantity]string{
	Count: `[kM]`, Rate: `([kM]|[kM]? */ *(s|sec|second|min|minute|h|hour|d|day))`, Fraction: `%`, Bytes: `[kKmMgGtT]?[iI]?[bB]`,
}

// Schema returns the JSON Schema (draft 2020-12) of a profile, for editors. It is generated from
// the key table, so it omits the rules that involve several keys.
func Schema() []byte {
	root := append(orderedObject{{"$schema", SchemaURI}, {"title", "spillway profile"}},
		schemaOf(reflect.TypeFor[Profile](), "")...)
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	_ = e.Encode(root) // only strings, numbers and bools, which always encode
	return b.Bytes()
}

// schemaOf returns the schema of the key at a path of the key table.
func schemaOf(t reflect.Type, path string) orderedObject {
	f := cmp.Or(tableRow(path), &Field{}) // the root has no row
	out := orderedObject{}
	if f.Doc != "" {
		out = append(out, property{"description", description(f, t)})
	}
	switch {
	case isOptional(t) && t.Elem().Kind() == reflect.Struct:
		return schemaOf(t.Elem(), path)
	case isOptional(t):
		out = append(out, property{"anyOf", []any{plainSchema(t.Elem(), f), orderedObject{{"type", "null"}}}})
	case t.Kind() == reflect.Struct:
		return append(out, sectionSchema(t, path)...)
	case t.Kind() == reflect.Slice:
		out = append(out, property{"type", []string{"array", "null"}}, property{"maxItems", maxItemsAt(path)},
			property{"items", schemaOf(t.Elem(), path+"[]")})
	case t.Kind() == reflect.Map:
		value := orderedObject{{"type", []string{"string", "number", "boolean"}}}
		if t.Elem().Kind() == reflect.Slice {
			value = orderedObject{{"type", "array"}, {"minItems", 1}, {"maxItems", maxItems}, {"items", value}}
		}
		return append(out, property{"type", []string{"object", "null"}}, property{"maxProperties", maxItems}, property{"additionalProperties", value})
	case t == durationType:
		out = append(out, durationSchema(f)...)
	case t.Kind() == reflect.Pointer:
		out = append(out, property{"anyOf", []any{quantitySchema(t.Elem(), f), orderedObject{{"const", anyCount}}}})
	default:
		out = append(out, plainSchema(t, f)...)
	}
	return withDefault(out, t, f)
}

func description(f *Field, t reflect.Type) string {
	text := f.Doc
	if f.Unit != "" {
		text += " Unit: " + f.Unit + "."
	}
	if t == durationType {
		text += " Range: " + durationRange(f.Range) + "."
	}
	if f.AtMost != "" {
		text += " At most " + f.AtMost + ", and by default lowered to it."
	}
	if f.AtLeast != "" {
		text += " At least " + f.AtLeast + ", and by default raised to it."
	}
	return text
}

func sectionSchema(t reflect.Type, path string) orderedObject {
	properties := orderedObject{}
	requiredKeys := []string{}
	for i := range keyCount(t) {
		name := yamlKey(t.Field(i))
		child := join(path, name)
		schema := schemaOf(t.Field(i).Type, child)
		properties = append(properties, property{name, schema})
		if required(t.Field(i).Type, child) {
			requiredKeys = append(requiredKeys, name)
		}
	}
	out := orderedObject{{"type", "object"}, {"additionalProperties", false}, {"properties", properties}}
	if len(requiredKeys) > 0 {
		return append(out, property{"required", requiredKeys})
	}
	out[0].value = []string{"object", "null"} // a section without required keys may be left empty
	return out
}

// required reports whether a key is required, or is a section with a required key.
func required(t reflect.Type, path string) bool {
	if t.Kind() != reflect.Struct {
		return tableRow(path).Required
	}
	for i := range keyCount(t) {
		if required(t.Field(i).Type, join(path, yamlKey(t.Field(i)))) {
			return true
		}
	}
	return false
}

func durationSchema(f *Field) orderedObject {
	return orderedObject{{"anyOf", []any{
		numberSchema("number", f),
		orderedObject{{"type", "string"}, {"pattern", durationPattern}},
	}}}
}

func numberSchema(kind string, f *Field) orderedObject {
	low := "minimum"
	if f.Range.Above {
		low = "exclusiveMinimum"
	}
	return orderedObject{{"type", kind}, {low, f.Range.Low}, {"maximum", f.Range.High}}
}

// quantitySchema returns the schema of a number. Only a count that can reach 1k takes a suffix.
func quantitySchema(t reflect.Type, f *Field) orderedObject {
	q := f.quantity(t)
	number := numberSchema("number", f)
	if q == Count {
		number = numberSchema("integer", f)
	}

	isSmallCount := q == Count && f.Range.High < 1000
	takesSuffix := suffixPatterns[q] != "" && t.Kind() != reflect.Uint64 && !isSmallCount
	if !takesSuffix {
		return number
	}
	return orderedObject{{"anyOf", []any{number, orderedObject{{"type", "string"}, {"pattern", `^[0-9]+(\.[0-9]+)? *` + suffixPatterns[q] + "$"}}}}}
}

// plainSchema returns the schema of a string, bool or number.
func plainSchema(t reflect.Type, f *Field) orderedObject {
	switch {
	case t.Kind() == reflect.Bool:
		return orderedObject{{"type", "boolean"}}
	case t.Kind() != reflect.String:
		return quantitySchema(t, f)
	case len(f.Choices) > 0:
		return orderedObject{{"enum", f.Choices}}
	case f.Pattern != "":
		return orderedObject{{"type", "string"}, {"pattern", "^(" + f.Pattern + ")$"}}
	default:
		return orderedObject{{"type", []string{"string", "number", "boolean"}}, {"maxLength", maxText}} // numbers and bools are accepted as strings
	}
}

// withDefault adds the default with the JSON type that it has in a file: durations as text, numbers
// as numbers.
func withDefault(out orderedObject, t reflect.Type, f *Field) orderedObject {
	if f.Default == "" {
		return out
	}
	var value any = f.Default
	switch {
	case t.Kind() == reflect.Slice:
		value = strings.Split(strings.Trim(f.Default, "[]"), ", ")
	case t != durationType && t.Kind() != reflect.String && f.Default != anyCount:
		value = json.RawMessage(f.Default)
	}
	return append(out, property{"default", value})
}

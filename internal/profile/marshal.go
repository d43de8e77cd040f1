package profile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// Marshal returns a profile as YAML with every key written out. Parse reads it back to an equal
// profile, except that secrets are masked.
func Marshal(p *Profile) []byte { return MarshalWithSecrets(p.Redacted()) }

// MarshalWithSecrets is Marshal without masking. The result must not be stored or printed.
func MarshalWithSecrets(p *Profile) []byte {
	w := &yamlWriter{}
	if p.Origin != "" {
		w.WriteString(originComment + Printable(p.Origin) + "\n")
	}
	w.section(reflect.ValueOf(p).Elem(), 0)
	return w.Bytes()
}

type yamlWriter struct{ bytes.Buffer }

const indentStep = 2

// section writes the keys of a struct, one per line, in order.
func (w *yamlWriter) section(v reflect.Value, indent int) {
	for i := range keyCount(v.Type()) {
		if i > 0 || indent == 0 {
			w.WriteString(strings.Repeat(" ", indent))
		}
		w.WriteString(yamlKey(v.Type().Field(i)) + ":")
		w.value(v.Field(i), indent+indentStep)
	}
}

// value writes everything after a key's colon, including the final newline.
func (w *yamlWriter) value(v reflect.Value, indent int) {
	switch {
	case isOptional(v.Type()) && !v.IsNil():
		w.value(v.Elem(), indent)
	case v.Kind() == reflect.Struct:
		w.WriteString("\n" + strings.Repeat(" ", indent))
		w.section(v, indent)
	case v.Kind() == reflect.Slice:
		w.list(v, indent)
	case v.Kind() == reflect.Map:
		w.namedValues(v, indent)
	case v.Kind() == reflect.String && canFold(v.String()):
		w.folded(v.String(), indent)
	default:
		w.WriteString(" " + scalarText(v) + "\n")
	}
}

func (w *yamlWriter) list(v reflect.Value, indent int) {
	if v.Len() == 0 {
		w.WriteString(" []\n")
		return
	}
	w.WriteString("\n")
	for i := range v.Len() {
		w.WriteString(strings.Repeat(" ", indent) + "- ")
		if item := v.Index(i); item.Kind() == reflect.Struct {
			w.section(item, indent+indentStep)
		} else {
			w.WriteString(scalarText(item) + "\n")
		}
	}
}

func (w *yamlWriter) namedValues(v reflect.Value, indent int) {
	if v.Len() == 0 {
		w.WriteString(" {}\n")
		return
	}
	w.WriteString("\n")
	for _, name := range sortedKeys(v) {
		w.WriteString(strings.Repeat(" ", indent) + quote(name.String()) + ":")
		if value := v.MapIndex(name); value.Kind() == reflect.Slice {
			w.list(value, indent+2)
		} else {
			w.WriteString(" " + quote(value.String()) + "\n")
		}
	}
}

// scalarText formats a scalar in the syntax that Parse accepts.
func scalarText(v reflect.Value) string {
	switch {
	case v.Type() == durationType:
		return durationText(time.Duration(v.Int()))
	case isOptional(v.Type()) && v.IsNil():
		return "null"
	case v.Kind() == reflect.Pointer && v.IsNil():
		return anyCount
	case v.Kind() == reflect.Pointer:
		return scalarText(v.Elem())
	case v.Kind() == reflect.String:
		return quoteIfNeeded(v.String())
	case v.Kind() == reflect.Float64:
		return strconv.FormatFloat(v.Float(), 'f', -1, 64)
	default:
		return fmt.Sprint(v.Interface())
	}
}

// quoteIfNeeded returns s unquoted if it is a plain word, and quoted otherwise.
func quoteIfNeeded(s string) string {
	startsWithLetter := s != "" && unicode.IsLetter(rune(s[0]))
	isKeyword := slices.Contains([]string{"true", "false", "null", "yes", "no", "on", "off"}, strings.ToLower(s))
	if startsWithLetter && !isKeyword && !strings.ContainsFunc(s, isNotInPlainWord) {
		return s
	}
	return quote(s)
}

func isNotInPlainWord(r rune) bool {
	isAlphanumeric := r <= unicode.MaxASCII && (unicode.IsLetter(r) || unicode.IsDigit(r))
	return !isAlphanumeric && !strings.ContainsRune("-._", r)
}

// quote returns s as a double-quoted scalar. JSON escapes are valid in YAML.
func quote(s string) string {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	_ = e.Encode(s) // a string always encodes
	return strings.TrimSuffix(b.String(), "\n")
}

// foldWidth is the line width of a folded block, and the minimum length of a string that is folded.
const foldWidth = 90

// canFold reports whether s is long enough to fold and survives folding unchanged, which requires
// single spaces between words.
func canFold(s string) bool {
	if len(s) < foldWidth || s != strings.Join(strings.Fields(s), " ") {
		return false
	}
	return !strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) })
}

func (w *yamlWriter) folded(s string, indent int) {
	w.WriteString(" >-\n")
	margin := strings.Repeat(" ", indent)
	line := margin
	for _, word := range strings.Fields(s) {
		if len(line) > len(margin) && len(line)+1+len(word) > foldWidth {
			w.WriteString(line + "\n")
			line = margin
		}
		if len(line) > len(margin) {
			line += " "
		}
		line += word
	}
	w.WriteString(line + "\n")
}

// MarshalJSON encodes the profile with its YAML keys in order, durations in seconds, and secrets
// masked. Parse accepts the result, since JSON is valid YAML.
func (p *Profile) MarshalJSON() ([]byte, error) {
	return json.Marshal(jsonValue(reflect.ValueOf(p.Redacted()).Elem()))
}

// jsonValue converts a field to the value that encoding/json should encode.
func jsonValue(v reflect.Value) any {
	switch {
	case isOptional(v.Type()) && v.IsNil():
		return nil
	case isOptional(v.Type()):
		return jsonValue(v.Elem())
	case v.Kind() == reflect.Struct:
		out := make(orderedObject, 0, keyCount(v.Type()))
		for i := range keyCount(v.Type()) {
			out = append(out, property{yamlKey(v.Type().Field(i)), jsonValue(v.Field(i))})
		}
		return out
	case v.Kind() == reflect.Slice:
		out := make([]any, v.Len())
		for i := range out {
			out[i] = jsonValue(v.Index(i))
		}
		return out
	case v.Kind() == reflect.Map && v.Len() == 0:
		return orderedObject{}
	case v.Type() == durationType:
		return time.Duration(v.Int()).Seconds()
	case v.Kind() == reflect.Pointer && v.IsNil():
		return anyCount
	default:
		return v.Interface()
	}
}

// orderedObject is a JSON object that keeps the order of its properties.
type orderedObject []property

type property struct {
	name  string
	value any
}

func (o orderedObject) MarshalJSON() ([]byte, error) {
	var b bytes.Buffer
	b.WriteByte('{')
	for i, p := range o {
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString(quote(p.name) + ":")
		value, err := json.Marshal(p.value)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", p.name, err)
		}
		b.Write(value)
	}
	b.WriteByte('}')
	return b.Bytes(), nil
}

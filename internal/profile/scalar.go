package profile

import (
	"errors"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// anyCount is the value that disables the check of a count under the key expect.
const anyCount = "any"

// scalar decodes a single value by the type of the struct field, and checks it against its row of
// the key table.
func (d *decoder) scalar(n *node, v reflect.Value, path string) {
	if n.kind != scalar {
		d.fail(n.at, path, "is %s; want %s", n.kind, describeType(v.Type()))
		return
	}
	f := tableRow(path)
	switch {
	case v.Type() == durationType:
		d.duration(n, v, f, path)
	case v.Kind() == reflect.String:
		d.text(n, v, f, path)
	case v.Kind() == reflect.Bool:
		d.boolean(n, v, path)
	case v.Kind() == reflect.Float64:
		d.float(n, v, f, path)
	case v.Kind() == reflect.Pointer:
		d.optionalCount(n, v, f, path)
	default:
		d.integer(n, v, f, path)
	}
}

// describeType describes the values of a type, for error messages.
func describeType(t reflect.Type) string {
	switch {
	case t == durationType:
		return "a duration such as 30s, 1m30s, or 30 for seconds"
	case t.Kind() == reflect.String:
		return "a string"
	case t.Kind() == reflect.Bool:
		return "true or false"
	case t.Kind() == reflect.Float64:
		return "a number"
	case t.Kind() == reflect.Pointer:
		return `an integer or "any"`
	default:
		return "an integer"
	}
}

func (d *decoder) duration(n *node, v reflect.Value, f *Field, path string) {
	value, ok := ParseDuration(n.text)
	if !ok {
		d.fail(n.at, path, "%s is not a duration; want %s", quoteShort(n.text), "30s, 1m30s, or 30 for seconds")
		return
	}
	if !f.Range.contains(value.Seconds()) {
		d.fail(n.at, path, "%s is out of range; want %s", n.text, durationRange(f.Range))
		return
	}
	v.SetInt(int64(value))
}

// unitSpaces matches spaces between a number and its unit, or between a unit and the next number.
var unitSpaces = regexp.MustCompile(`([0-9]) +([a-zµ])|([a-z]) +([0-9])`)

// ParseDuration parses a plain number as seconds, and anything else in Go's notation, with optional
// spaces as in "1m 30 s". It returns false if the text is invalid or overflows.
func ParseDuration(text string) (time.Duration, bool) {
	text = strings.TrimSpace(text)
	if d, err := time.ParseDuration(text); err == nil {
		return d, true
	}
	if compact := unitSpaces.ReplaceAllString(text, "$1$3$2$4"); compact != text {
		return ParseDuration(compact)
	}
	seconds, ok := parseNumber(text)
	if !ok || math.Abs(seconds) > math.MaxInt64/1e9 {
		return 0, false
	}
	return time.Duration(math.Round(seconds * 1e9)), true
}

// parseNumber parses a finite decimal number. It rejects hexadecimal and underscores, which other
// YAML tools interpret differently.
func parseNumber(text string) (float64, bool) {
	if strings.ContainsAny(text, "xXpP_") {
		return 0, false
	}
	x, err := strconv.ParseFloat(text, 64)
	return x, err == nil && !math.IsInf(x, 0) && !math.IsNaN(x)
}

// byteUnits lists the size suffixes, in lower case.
var byteUnits = []struct {
	unit  string
	bytes float64
}{{"kib", 1 << 10}, {"mib", 1 << 20}, {"gib", 1 << 30}, {"tib", 1 << 40}, {"kb", 1e3}, {"mb", 1e6}, {"gb", 1e9}, {"tb", 1e12}, {"b", 1}}

// ParseBytes parses a number of bytes with an optional unit, such as kB (1,000) or KiB (1,024).
func ParseBytes(text string) (float64, bool) {
	number := strings.ToLower(strings.TrimSpace(text))
	factor := 1.0
	for _, u := range byteUnits {
		if rest, has := strings.CutSuffix(number, u.unit); has {
			number = strings.TrimSpace(rest)
			factor = u.bytes
			break
		}
	}
	x, ok := parseNumber(number)
	return x * factor, ok
}

// expandByteUnit converts a size with a unit to a plain number if f is measured in bytes. It
// returns any other text unchanged.
func expandByteUnit(text string, f *Field) string {
	if f.Unit != "bytes" {
		return text
	}
	if _, plain := parseNumber(text); plain {
		return text
	}
	x, ok := ParseBytes(text)
	if !ok {
		return text
	}
	return strconv.FormatFloat(x, 'f', -1, 64)
}

func (d *decoder) float(n *node, v reflect.Value, f *Field, path string) {
	x, ok := parseNumber(expandByteUnit(n.text, f))
	switch {
	case !ok:
		d.fail(n.at, path, "%s is not a finite number", quoteShort(n.text))
	case !f.Range.contains(x):
		d.fail(n.at, path, "%s is out of range; want %s", n.text, numberRange(f))
	default:
		v.SetFloat(x)
	}
}

func (d *decoder) integer(n *node, v reflect.Value, f *Field, path string) {
	if v.Kind() == reflect.Uint64 {
		d.unsigned(n, v, path)
		return
	}
	x, err := strconv.ParseInt(expandByteUnit(n.text, f), 10, 64)
	switch {
	case errors.Is(err, strconv.ErrSyntax):
		d.fail(n.at, path, "%s is not an integer", quoteShort(n.text))
	case err != nil || !f.Range.contains(float64(x)):
		d.fail(n.at, path, "%s is out of range; want %s", n.text, numberRange(f))
		if d.overridden(path) {
			d.offerFix(setTo(path, min(max(x, int64(f.Range.Low)), int64(f.Range.High))))
		}
	default:
		v.SetInt(x)
	}
}

func (d *decoder) unsigned(n *node, v reflect.Value, path string) {
	x, err := strconv.ParseUint(n.text, 10, 64)
	if err != nil {
		d.fail(n.at, path, "%s is not an integer from 0 to 2^64-1", quoteShort(n.text))
		return
	}
	v.SetUint(x)
}

// optionalCount decodes a count, or "any" as nil.
func (d *decoder) optionalCount(n *node, v reflect.Value, f *Field, path string) {
	if n.text == anyCount {
		v.SetZero()
		return
	}
	if _, err := strconv.ParseInt(n.text, 10, 64); errors.Is(err, strconv.ErrSyntax) {
		d.fail(n.at, path, "%s is neither an integer nor %q", quoteShort(n.text), anyCount)
		return
	}
	count := reflect.New(v.Type().Elem())
	d.integer(n, count.Elem(), f, path)
	v.Set(count)
}

func (d *decoder) boolean(n *node, v reflect.Value, path string) {
	switch n.text {
	case "true", "True", "TRUE": // the forms of YAML 1.2
		v.SetBool(true)
	case "false", "False", "FALSE":
		v.SetBool(false)
	default:
		d.fail(n.at, path, "%s is not true or false", quoteShort(n.text))
	}
}

func (d *decoder) text(n *node, v reflect.Value, f *Field, path string) {
	switch {
	case len(f.Choices) > 0 && !slices.Contains(f.Choices, n.text):
		d.fail(n.at, path, "%s", choiceMessage(n.text, f.Choices))
	case f.Pattern != "" && !regexp.MustCompile("^(?:"+f.Pattern+")$").MatchString(n.text):
		d.fail(n.at, path, "%s is invalid: %s", quoteShort(n.text), f.Doc)
	case len(n.text) > maxText:
		d.fail(n.at, path, "has %d bytes; at most %d are allowed", len(n.text), maxText)
	default:
		v.SetString(n.text)
	}
}

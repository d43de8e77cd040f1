package profile

import (
	"errors"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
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
		return DurationExamples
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
		d.fail(n.at, path, "%s is not %s", quoteShort(n.text), DurationExamples)
		return
	}
	if !f.Range.contains(value.Seconds()) {
		d.fail(n.at, path, "%s is out of range; want %s", n.text, durationRange(f.Range))
		return
	}
	v.SetInt(int64(value))

	isHandlerTime := strings.Contains(path, ".service.") || path == "service.dependency.time"
	if warning := millisecondsWarning(n.text); warning != "" && isHandlerTime {
		d.warnings = append(d.warnings, n.at.problem(path, warning).String())
	}
}

// plainText returns a number without its suffix, or reports that it is invalid. A plain number keeps its digits, which
// a float64 might not hold.
func (d *decoder) plainText(n *node, q Quantity, path string) (text string, ok bool) {
	if _, isPlain := parseNumber(n.text); isPlain {
		return n.text, true
	}
	x, err := q.Parse(n.text)
	if err != nil {
		d.fail(n.at, path, "%v", err)
	}
	return plainNumber(x), err == nil
}

func (d *decoder) float(n *node, v reflect.Value, f *Field, path string) {
	text, ok := d.plainText(n, f.quantity(v.Type()), path)
	switch x, _ := parseNumber(text); {
	case !ok:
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
	if !suffixedNumber.MatchString(n.text) && f.Range.High < 1000 { // the examples of a count would be out of range
		d.fail(n.at, path, "%s is not an integer; want %s", quoteShort(n.text), numberRange(f))
		return
	}

	text, ok := d.plainText(n, f.quantity(v.Type()), path)
	x, err := strconv.ParseInt(text, 10, 64)
	switch {
	case !ok:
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
	if !suffixedNumber.MatchString(n.text) {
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

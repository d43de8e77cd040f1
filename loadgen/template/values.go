package template

import (
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/template/parse"
	"time"

	"spillway/internal/envelope"
	"spillway/loadgen/random"
)

// value appends one value of a message to dst.
type value func(dst []byte, m *Message, salt uint64) []byte

// kind describes a value name that templates may use.
type kind struct {
	number bool // JSON needs no quotes around it
	build  func(args []parse.Node, f Format) (value, error)
}

var kinds = map[string]kind{
	"id":      {build: noArguments(appendID)},
	"seq":     {number: true, build: padded(func(m *Message) int64 { return m.Seq })},
	"order":   {number: true, build: padded(func(m *Message) int64 { return m.Order })},
	"version": {number: true, build: noArguments(func(dst []byte, m *Message, _ uint64) []byte { return strconv.AppendInt(dst, m.Version, 10) })},
	"now":     {build: noArguments(func(dst []byte, m *Message, _ uint64) []byte { return m.Due.UTC().AppendFormat(dst, time.RFC3339Nano) })},
	"now_ms":  {number: true, build: noArguments(func(dst []byte, m *Message, _ uint64) []byte { return strconv.AppendInt(dst, m.Due.UnixMilli(), 10) })},
	"run":     {number: true, build: noArguments(appendRun)},
	"sku":     {build: noArguments(func(dst []byte, m *Message, _ uint64) []byte { return append(dst, m.SKU...) })},
	"class":   {build: noArguments(func(dst []byte, m *Message, _ uint64) []byte { return append(dst, m.Class...) })},
	"uuid":    {build: buildUUID},
	"int":     {number: true, build: buildInt},
	"pick":    {build: buildPick},
}

func knownValuesHint() string {
	return "Known values: " + strings.Join(slices.Sorted(maps.Keys(kinds)), ", ")
}

// valuePattern matches a possible value: a name in braces, with any arguments.
var valuePattern = regexp.MustCompile(`\{\{-?\s*([a-z_]+)(?:\s[^{}]*)?\}\}`)

// FirstValue returns the name of the first template value in text, or "" if there is none. Use it
// to detect a value in text that will not be parsed as a template, and would be sent literally.
func FirstValue(text []byte) string {
	for match := valuePattern.FindSubmatchIndex(text); match != nil; match = valuePattern.FindSubmatchIndex(text) {
		name := string(text[match[2]:match[3]])
		if _, ok := kinds[name]; ok {
			return name
		}
		text = text[match[1]:]
	}
	return ""
}

func noArguments(v value) func([]parse.Node, Format) (value, error) {
	return func(args []parse.Node, _ Format) (value, error) {
		if len(args) > 0 {
			return nil, errors.New("it takes no arguments")
		}
		return v, nil
	}
}

// padded builds a value such as {{seq}}, or {{seq 6}}, which has leading zeros up to that width.
func padded(number func(m *Message) int64) func([]parse.Node, Format) (value, error) {
	return func(args []parse.Node, _ Format) (value, error) {
		width := 0
		ok := len(args) == 0
		if len(args) == 1 {
			width, ok = envelope.ParseWidth(args[0].String())
		}
		if !ok {
			return nil, fmt.Errorf("want no argument, or a width from 1 to %d digits", envelope.MaxKeyWidth)
		}
		return func(dst []byte, m *Message, _ uint64) []byte { return envelope.AppendPadded(dst, number(m), width) }, nil
	}
}

func appendID(dst []byte, m *Message, _ uint64) []byte { return append(dst, m.ID...) }

func appendRun(dst []byte, m *Message, _ uint64) []byte {
	id, _ := envelope.ParseUUID(m.ID) // a run's message ids are always UUIDs
	return strconv.AppendInt(dst, id.RunNumber(), 10)
}

// buildUUID builds the value {{uuid}}, of version 8, {{uuid 4}}, or {{uuid hex}}, which is that without hyphens.
func buildUUID(args []parse.Node, _ Format) (value, error) {
	isHex := len(args) == 1 && args[0].String() == "hex"
	isVersion4 := len(args) == 1 && args[0].String() == "4"
	if len(args) > 0 && !isVersion4 && !isHex {
		return nil, errors.New("want no argument, the version 4, or hex for 32 digits without hyphens")
	}

	return func(dst []byte, m *Message, salt uint64) []byte {
		id, _ := envelope.ParseUUID(m.ID) // a run's message ids are always UUIDs
		id = id.Derived(strconv.FormatUint(salt, 10))
		if len(args) > 0 {
			id = id.AsVersion4()
		}
		if isHex {
			return hex.AppendEncode(dst, id[:])
		}
		return append(dst, id.String()...)
	}, nil
}

// buildInt builds the value {{int}}, which draws an integer between its two arguments, inclusive.
func buildInt(args []parse.Node, _ Format) (value, error) {
	var ends [2]int64
	for i := range ends {
		if len(args) != len(ends) {
			return nil, errors.New("want a minimum and a maximum, as in {{int 1 5}}")
		}
		n, ok := args[i].(*parse.NumberNode)
		if !ok || !n.IsInt {
			return nil, fmt.Errorf("%s is not an integer", args[i])
		}
		ends[i] = n.Int64
	}

	low := ends[0]
	span := ends[1] - ends[0]
	if span < 0 || span >= random.MaxKeys {
		return nil, fmt.Errorf("the range from %d to %d is empty or has more than %d numbers", ends[0], ends[1], random.MaxKeys)
	}

	return func(dst []byte, m *Message, salt uint64) []byte {
		return strconv.AppendInt(dst, low+int64(choose(m, salt, int(span)+1)), 10)
	}, nil
}

// buildPick builds the value {{pick}}, which draws one of its string arguments.
func buildPick(args []parse.Node, f Format) (value, error) {
	if len(args) == 0 {
		return nil, errors.New(`want the strings to choose from, as in {{pick "a" "b"}}`)
	}

	texts := make([]string, len(args))
	for i, a := range args {
		s, ok := a.(*parse.StringNode)
		if !ok {
			return nil, fmt.Errorf("put quotes around %s", a)
		}
		texts[i] = f.escape(s.Text)
	}

	return func(dst []byte, m *Message, salt uint64) []byte {
		return append(dst, texts[choose(m, salt, len(texts))]...)
	}, nil
}

// choose draws a number in [0, n).
func choose(m *Message, salt uint64, n int) int {
	return int(random.Chance(m.Seed^salt*valueStream, uint64(m.Seq)) * float64(n))
}

// valueStream separates the random values of templates from other uses of the seed.
const valueStream = 0x76616c756573

package template

import (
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

// value writes one value of a message behind dst.
type value func(dst []byte, m *Message, draw uint64) []byte

// kind is a name that can stand in a template.
type kind struct {
	number bool // JSON needs no quotes around it
	make   func(args []parse.Node, f Format) (value, error)
}

var kinds = map[string]kind{
	"id":      {make: plain(appendID)},
	"seq":     {number: true, make: plain(func(dst []byte, m *Message, _ uint64) []byte { return strconv.AppendInt(dst, m.Seq, 10) })},
	"order":   {number: true, make: plain(func(dst []byte, m *Message, _ uint64) []byte { return strconv.AppendInt(dst, m.Order, 10) })},
	"version": {number: true, make: plain(func(dst []byte, m *Message, _ uint64) []byte { return strconv.AppendInt(dst, m.Version, 10) })},
	"now":     {make: plain(func(dst []byte, m *Message, _ uint64) []byte { return m.Due.UTC().AppendFormat(dst, time.RFC3339Nano) })},
	"now_ms":  {number: true, make: plain(func(dst []byte, m *Message, _ uint64) []byte { return strconv.AppendInt(dst, m.Due.UnixMilli(), 10) })},
	"run":     {number: true, make: plain(appendRun)},
	"sku":     {make: plain(func(dst []byte, m *Message, _ uint64) []byte { return append(dst, m.SKU...) })},
	"uuid":    {make: plain(appendUUID)},
	"int":     {number: true, make: integer},
	"pick":    {make: pick},
}

func known() string {
	return "Known are " + strings.Join(slices.Sorted(maps.Keys(kinds)), ", ")
}

// action matches what may be a value: a name in braces, with any arguments.
var action = regexp.MustCompile(`\{\{-?\s*([a-z_]+)(?:\s[^{}]*)?\}\}`)

// FirstValue returns the name of the first value in a text that is not parsed as a template; "" if it has none.
func FirstValue(text []byte) string {
	for at := action.FindSubmatchIndex(text); at != nil; at = action.FindSubmatchIndex(text) {
		name := string(text[at[2]:at[3]])
		if _, ok := kinds[name]; ok {
			return name
		}
		text = text[at[1]:]
	}
	return ""
}

func plain(v value) func([]parse.Node, Format) (value, error) {
	return func(args []parse.Node, _ Format) (value, error) {
		if len(args) > 0 {
			return nil, errors.New("it takes nothing behind its name")
		}
		return v, nil
	}
}

func appendID(dst []byte, m *Message, _ uint64) []byte { return append(dst, m.ID...) }

func appendRun(dst []byte, m *Message, _ uint64) []byte {
	id, _ := envelope.ParseUUID(m.ID) // messages of a run have no other ids
	return strconv.AppendInt(dst, id.RunNumber(), 10)
}

func appendUUID(dst []byte, m *Message, draw uint64) []byte {
	id, _ := envelope.ParseUUID(m.ID) // messages of a run have no other ids
	return append(dst, id.Derived(strconv.FormatUint(draw, 10)).String()...)
}

// integer draws a whole number from the first to the second, both included.
func integer(args []parse.Node, _ Format) (value, error) {
	var ends [2]int64
	for i := range ends {
		if len(args) != len(ends) {
			return nil, errors.New("give the lowest and the highest number: {{int 1 5}}")
		}
		n, ok := args[i].(*parse.NumberNode)
		if !ok || !n.IsInt {
			return nil, fmt.Errorf("%s is no whole number", args[i])
		}
		ends[i] = n.Int64
	}
	low, span := ends[0], ends[1]-ends[0]
	if span < 0 || span >= random.MaxKeys {
		return nil, fmt.Errorf("from %d to %d is no range, or one of more than %d numbers", ends[0], ends[1], random.MaxKeys)
	}
	return func(dst []byte, m *Message, draw uint64) []byte {
		return strconv.AppendInt(dst, low+int64(choose(m, draw, int(span)+1)), 10)
	}, nil
}

// pick draws one of the given texts.
func pick(args []parse.Node, f Format) (value, error) {
	if len(args) == 0 {
		return nil, errors.New(`give the texts to choose from: {{pick "a" "b"}}`)
	}
	texts := make([]string, len(args))
	for i, a := range args {
		s, ok := a.(*parse.StringNode)
		if !ok {
			return nil, fmt.Errorf("put quotes around %s", a)
		}
		texts[i] = f.escape(s.Text)
	}
	return func(dst []byte, m *Message, draw uint64) []byte {
		return append(dst, texts[choose(m, draw, len(texts))]...)
	}, nil
}

// choose draws a number from 0 to below n.
func choose(m *Message, draw uint64, n int) int {
	return int(random.Chance(m.Seed^draw*valueStream, uint64(m.Seq)) * float64(n))
}

// valueStream keeps the draws of templates apart from the others.
const valueStream = 0x76616c756573

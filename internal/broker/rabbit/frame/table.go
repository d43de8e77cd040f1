package frame

import (
	"cmp"
	"encoding/binary"
	"maps"
	"math"
	"slices"
)

// Fields encodes the entries of a field table. It implements envelope.HeaderWriter.
type Fields struct{ dst []byte }

// Text appends a string.
func (f *Fields) Text(key, value string) {
	f.dst = appendText(appendShort(f.dst, key), value)
}

// Integer appends a signed 64-bit integer.
func (f *Fields) Integer(key string, value int64) {
	f.dst = binary.BigEndian.AppendUint64(append(appendShort(f.dst, key), 'l'), uint64(value))
}

// Value appends a value of any type that AMQP and JSON share: a string, a bool, an int64, a
// float64, or a list or table of these. Any other type is written as void.
func (f *Fields) Value(key string, value any) { f.dst = appendValue(appendShort(f.dst, key), value) }

// String returns the entries in wire format.
func (f *Fields) String() string { return string(f.dst) }

func appendText(dst []byte, text string) []byte {
	dst = binary.BigEndian.AppendUint32(append(dst, 'S'), uint32(len(text)))
	return append(dst, text...)
}

func appendValue(dst []byte, value any) []byte {
	switch v := value.(type) {
	case string:
		return appendText(dst, v)
	case bool:
		if v {
			return append(dst, 't', 1)
		}
		return append(dst, 't', 0)
	case int64:
		return binary.BigEndian.AppendUint64(append(dst, 'l'), uint64(v))
	case float64:
		return binary.BigEndian.AppendUint64(append(dst, 'd'), math.Float64bits(v))
	case []any:
		return appendList(append(dst, 'A'), v)
	case map[string]any:
		return new(Fields).appendTable(append(dst, 'F'), func(f *Fields) {
			for _, key := range slices.Sorted(maps.Keys(v)) {
				f.Value(key, v[key])
			}
		})
	default:
		return append(dst, 'V')
	}
}

func appendList(dst []byte, items []any) []byte {
	start := len(dst)
	dst = append(dst, 0, 0, 0, 0)
	for _, item := range items {
		dst = appendValue(dst, item)
	}
	binary.BigEndian.PutUint32(dst[start:], uint32(len(dst)-start-4))
	return dst
}

// appendTable appends a table with the entries that write adds.
func (f *Fields) appendTable(dst []byte, write func(*Fields)) []byte {
	start := len(dst)
	f.dst = binary.BigEndian.AppendUint32(dst, 0) // placeholder for the length
	write(f)
	binary.BigEndian.PutUint32(f.dst[start:], uint32(len(f.dst)-start-4))
	return f.dst
}

// Sink receives the string and integer entries of a table. Other types are skipped.
type Sink interface {
	Text(key, value string)
	Integer(key string, value int64)
}

// eachField passes the entries of a table, without its length prefix, to sink.
func eachField(table string, sink Sink) error {
	r := reader{rest: table}
	for len(r.rest) > 0 && r.err == nil {
		key := r.shortString()
		r.field(key, sink)
	}
	return r.err
}

// field reads one value of a table, and passes it to sink under key if it is a string or an
// integer. The first byte is the type: 'S' and 'x' are strings, 'A' is an array, 'F' a table, 't' a
// bool, 'V' void, and 'f', 'd' and 'D' are fractional numbers.
func (r *reader) field(key string, sink Sink) {
	switch kind := r.octet(); kind {
	case 'S', 'x':
		if text := r.longString(); r.err == nil {
			sink.Text(key, text)
		}
	case 'A', 'F':
		r.longString()
	case 't', 'V', 'f', 'd', 'D':
		r.take(width(kind))
	default:
		r.integer(kind, key, sink)
	}
}

// integer reads an integer of the given type and passes it to sink. 'b', 's' and 'I' are signed and
// need their sign extended. A timestamp ('T') is converted from seconds to microseconds.
func (r *reader) integer(kind byte, key string, sink Sink) {
	n := width(kind)
	if n == 0 {
		r.rest, r.err = "", cmp.Or(r.err, malformed("unknown field type"))
		return
	}
	raw := r.uint(n)
	if r.err != nil {
		return
	}
	switch kind {
	case 'b':
		raw = uint64(int64(int8(raw)))
	case 's':
		raw = uint64(int64(int16(raw)))
	case 'I':
		raw = uint64(int64(int32(raw)))
	case 'T':
		raw *= 1_000_000
	}
	sink.Integer(key, int64(raw))
}

// width returns the size in bytes of a fixed-size field type, or 0 for any other.
func width(kind byte) uint {
	switch kind {
	case 't', 'b', 'B':
		return 1
	case 's', 'u':
		return 2
	case 'I', 'i', 'f':
		return 4
	case 'D': // scale and value of a decimal
		return 5
	case 'l', 'L', 'T', 'd':
		return 8
	default: // including 'V' (void)
		return 0
	}
}

// TextOf returns the named string header from a content header (see Header.Raw), or "" if it is
// absent.
func TextOf(raw, name string) string {
	finder := textFinder{name: name}
	if err := new(Header).Read(raw, &finder); err != nil {
		return ""
	}
	return finder.text
}

// textFinder is a Sink that keeps the value of one string field.
type textFinder struct{ name, text string }

// Text implements Sink.
func (f *textFinder) Text(key, value string) {
	if key == f.name {
		f.text = value
	}
}

// Integer implements Sink.
func (*textFinder) Integer(string, int64) {}

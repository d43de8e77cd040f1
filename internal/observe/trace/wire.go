package trace

import (
	"strings"
	"unicode/utf8"

	"go.opentelemetry.io/otel/attribute"
	"google.golang.org/protobuf/encoding/protowire"
)

// wire is a protobuf message that is encoded field by field. Traces are built concurrently with the
// measured load, so cost matters: OpenTelemetry's SDK takes four times as long, and filling and
// marshalling the generated protobuf types takes twice as long.
type wire []byte

// Field numbers of opentelemetry/proto, version 1.11: trace/v1/trace.proto and
// common/v1/common.proto.
const (
	requestResources = 1 // fields of ExportTraceServiceRequest

	resourceField      = 1 // fields of ResourceSpans
	resourceScopes     = 2
	resourceSchema     = 3
	resourceAttributes = 1 // fields of Resource

	scopeField   = 1 // fields of ScopeSpans
	scopeSpans   = 2
	scopeSchema  = 3
	scopeName    = 1 // fields of InstrumentationScope
	scopeVersion = 2

	spanTrace      = 1 // fields of Span
	spanID         = 2
	spanParent     = 4
	spanName       = 5
	spanKind       = 6
	spanStart      = 7
	spanEnd        = 8
	spanAttributes = 9
	spanLinks      = 13
	spanStatus     = 15
	spanFlags      = 16

	linkTrace  = 1 // fields of Span.Link
	linkSpan   = 2
	linkFlags  = 6
	statusCode = 3 // fields of Status

	pairKey   = 1 // fields of KeyValue
	pairValue = 2
	valueText = 1 // fields of AnyValue
	valueFlag = 2
	valueInt  = 3
)

func (w *wire) bytes(field protowire.Number, value []byte) {
	*w = protowire.AppendBytes(protowire.AppendTag(*w, field, protowire.BytesType), value)
}

// text encodes a string. It replaces invalid UTF-8, for which the receiver would reject the entire
// batch.
func (w *wire) text(field protowire.Number, value string) {
	if !utf8.ValidString(value) {
		value = strings.ToValidUTF8(value, "\ufffd")
	}
	*w = protowire.AppendString(protowire.AppendTag(*w, field, protowire.BytesType), value)
}

func (w *wire) number(field protowire.Number, value uint64) {
	*w = protowire.AppendVarint(protowire.AppendTag(*w, field, protowire.VarintType), value)
}

func (w *wire) fixed32(field protowire.Number, value uint32) {
	*w = protowire.AppendFixed32(protowire.AppendTag(*w, field, protowire.Fixed32Type), value)
}

func (w *wire) fixed64(field protowire.Number, value uint64) {
	*w = protowire.AppendFixed64(protowire.AppendTag(*w, field, protowire.Fixed64Type), value)
}

// begin opens a nested message, and returns the offset of its content. The message contains
// everything that is added until end is called with that offset.
func (w *wire) begin(field protowire.Number) (offset int) {
	*w = append(protowire.AppendTag(*w, field, protowire.BytesType), 0) // placeholder for a one-byte length
	return len(*w)
}

// end closes a nested message by writing its length over the placeholder. If the length needs more than one byte, it
// first moves the content to make room.
func (w *wire) end(offset int) {
	length := len(*w) - offset
	if more := protowire.SizeVarint(uint64(length)) - 1; more > 0 {
		*w = append(*w, make([]byte, more)...)
		copy((*w)[offset+more:], (*w)[offset:offset+length])
	}
	protowire.AppendVarint((*w)[:offset-1], uint64(length))
}

func (w *wire) attributes(field protowire.Number, attrs ...attribute.KeyValue) {
	for i := range attrs {
		pair := w.begin(field)
		w.text(pairKey, string(attrs[i].Key))
		value := w.begin(pairValue)
		switch v := &attrs[i].Value; v.Type() {
		case attribute.INT64:
			w.number(valueInt, uint64(v.AsInt64()))
		case attribute.BOOL:
			w.number(valueFlag, protowire.EncodeBool(v.AsBool()))
		default:
			w.text(valueText, v.AsString())
		}
		w.end(value)
		w.end(pair)
	}
}

package remotewrite

import (
	"math"

	dto "github.com/prometheus/client_model/go"
	"google.golang.org/protobuf/encoding/protowire"
)

// request is an encoded prometheus.WriteRequest. It is encoded by hand, because the client library
// has generated types for protocol 2.0 only, and those for 1.0 would need the module of the
// Prometheus server. The messages are:
//
//	WriteRequest { repeated TimeSeries timeseries = 1; }
//	TimeSeries   { repeated Label labels = 1; repeated Sample samples = 2; repeated Histogram histograms = 4; }
//	Label        { string name = 1; string value = 2; }
//	Sample       { double value = 1; int64 timestamp = 2; }
//	Histogram    { uint64 count_int = 1; double sum = 3; sint32 schema = 4; double zero_threshold = 5;
//	               uint64 zero_count_int = 6; repeated BucketSpan positive_spans = 11;
//	               repeated sint64 positive_deltas = 12; int64 timestamp = 15; }
//	BucketSpan   { sint32 offset = 1; uint32 length = 2; }
type request []byte

// Size implements the client library's interface for messages.
func (r request) Size() int { return len(r) }

// MarshalToSizedBuffer implements the client library's interface for messages.
func (r request) MarshalToSizedBuffer(to []byte) (int, error) { return copy(to, r), nil }

// encode groups samples by series, and keeps their order.
func encode(samples []Sample) request {
	var order []*series
	var sample []byte
	encoded := map[*series][]byte{}
	for _, s := range samples {
		if encoded[s.series] == nil {
			order = append(order, s.series)
		}
		if s.native != nil {
			encoded[s.series] = appendField(encoded[s.series], 4, encodeHistogram(s.native, s.at))
			continue
		}
		sample = appendDouble(sample[:0], 1, s.value)
		sample = appendVarint(sample, 2, uint64(s.at))
		encoded[s.series] = appendField(encoded[s.series], 2, sample)
	}
	var out, message []byte
	for _, s := range order {
		message = append(append(message[:0], s.encodedLabels...), encoded[s]...)
		out = appendField(out, 1, message)
	}
	return out
}

// encodeHistogram encodes a native histogram of integer counts and no negative values.
func encodeHistogram(h *dto.Histogram, at int64) (out []byte) {
	out = appendVarint(out, 1, h.GetSampleCount())
	out = appendDouble(out, 3, h.GetSampleSum())
	out = appendVarint(out, 4, protowire.EncodeZigZag(int64(h.GetSchema())))
	out = appendDouble(out, 5, h.GetZeroThreshold())
	out = appendVarint(out, 6, h.GetZeroCount())
	for _, span := range h.GetPositiveSpan() {
		offset := appendVarint(nil, 1, protowire.EncodeZigZag(int64(span.GetOffset())))
		out = appendField(out, 11, appendVarint(offset, 2, uint64(span.GetLength())))
	}
	for _, delta := range h.GetPositiveDelta() {
		out = appendVarint(out, 12, protowire.EncodeZigZag(delta))
	}
	return appendVarint(out, 15, uint64(at))
}

func encodeLabels(labels []label) (out []byte) {
	for _, l := range labels {
		out = appendField(out, 1, appendField(appendField(nil, 1, []byte(l.name)), 2, []byte(l.value)))
	}
	return out
}

func appendField(to []byte, number protowire.Number, value []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(to, number, protowire.BytesType), value)
}

func appendVarint(to []byte, number protowire.Number, value uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(to, number, protowire.VarintType), value)
}

func appendDouble(to []byte, number protowire.Number, value float64) []byte {
	return protowire.AppendFixed64(protowire.AppendTag(to, number, protowire.Fixed64Type), math.Float64bits(value))
}

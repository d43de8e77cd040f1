package remotewrite

import (
	"math"

	"google.golang.org/protobuf/encoding/protowire"
)

// request is an encoded prometheus.WriteRequest. It is encoded by hand, because the client library
// has generated types for protocol 2.0 only, and those for 1.0 would need the module of the
// Prometheus server. The messages are:
//
//	WriteRequest { repeated TimeSeries timeseries = 1; }
//	TimeSeries   { repeated Label labels = 1; repeated Sample samples = 2; }
//	Label        { string name = 1; string value = 2; }
//	Sample       { double value = 1; int64 timestamp = 2; }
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
		sample = protowire.AppendFixed64(protowire.AppendTag(sample[:0], 1, protowire.Fixed64Type), math.Float64bits(s.value))
		sample = protowire.AppendVarint(protowire.AppendTag(sample, 2, protowire.VarintType), uint64(s.at))
		encoded[s.series] = appendField(encoded[s.series], 2, sample)
	}
	var out, message []byte
	for _, s := range order {
		message = append(append(message[:0], s.encodedLabels...), encoded[s]...)
		out = appendField(out, 1, message)
	}
	return out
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

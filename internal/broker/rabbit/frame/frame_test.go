package frame_test

import (
	"bytes"
	"errors"
	"maps"
	"strconv"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/testutil/must"
)

// bag collects the fields of a table.
type bag map[string]any

func (b bag) Text(key, value string)          { b[key] = value }
func (b bag) Integer(key string, value int64) { b[key] = value }

// split cuts a stream into frames, and fails on trailing bytes.
func split(t *testing.T, b []byte) (all []frame.Frame) {
	t.Helper()
	for len(b) > 0 {
		f, complete, err := frame.Split(b)
		if err != nil || !complete {
			t.Fatalf("%d bytes are left: whole %v, %v", len(b), complete, err)
		}
		all = append(all, f)
		b = b[f.Size:]
	}
	return all
}

func TestAppendPublish_roundTrips(t *testing.T) {
	t.Parallel()
	body := bytes.Repeat([]byte("spill"), 1000)
	p := frame.Publish{
		Exchange: "orders", RoutingKey: "order.created", ContentType: "application/json", CorrelationID: "c", MessageID: "m", Type: "t",
		Timestamp: time.Unix(1_800_000_000, 0), Expiration: 1500 * time.Millisecond, Body: body,
		Headers: func(f *frame.Fields) {
			f.Text("x-run", "a run")
			f.Integer("x-seq", -7)
		},
	}
	frames := split(t, frame.AppendPublish(nil, 3, 2048, &p))
	if len(frames) != 5 {
		t.Fatalf("%d frames, want a method, a header and three bodies", len(frames))
	}
	var got []byte
	for _, f := range frames[2:] {
		if f.Type != frame.TypeBody || f.Channel != 3 || f.Size > 2048 {
			t.Errorf("a body frame is %d on channel %d of %d bytes", f.Type, f.Channel, f.Size)
		}
		got = append(got, f.Payload...)
	}
	if !bytes.Equal(got, body) {
		t.Error("the body differs")
	}
	headers := bag{}
	h, err := content(frames[1].Payload, headers)
	want := frame.Header{
		BodySize: 5000, ContentType: "application/json", CorrelationID: "c", MessageID: "m", Type: "t", Timestamp: p.Timestamp, Expiration: p.Expiration,
	}
	if err != nil || named(h) != want {
		t.Errorf("read %+v (%v), want %+v", h, err, want)
	}
	if !maps.Equal(headers, bag{"x-run": "a run", "x-seq": int64(-7)}) {
		t.Errorf("the headers are %v", headers)
	}
}

// named returns a header without the data that it retains for copies.
func named(h frame.Header) frame.Header {
	return frame.Header{
		BodySize: h.BodySize, ContentType: h.ContentType, CorrelationID: h.CorrelationID, MessageID: h.MessageID, Type: h.Type,
		Timestamp: h.Timestamp, Expiration: h.Expiration,
	}
}

func TestAppendPublish_copiesBaggage(t *testing.T) {
	t.Parallel()
	original := frame.Publish{
		MessageID: "m", Type: "t", Headers: func(f *frame.Fields) {
			f.Text("tenant", "blue")
			f.Integer("x-seq", 7)
			f.Integer("shelf", 3)
		},
		Baggage: frame.Baggage{ContentEncoding: "gzip", ReplyTo: "answers", AppID: "shop", Priority: 4, HasPriority: true, Fields: "\x03old" + "t\x01"},
	}
	h := must.Get(content(split(t, frame.AppendPublish(nil, 1, 4096, &original))[1].Payload, bag{}))(t)
	baggage := must.Get(frame.BaggageOf(h.Raw, func(key string) bool { return key == "x-seq" }))(t)
	want := original.Baggage
	want.Fields = baggage.Fields
	if baggage != want {
		t.Errorf("the baggage is %+v, want %+v", baggage, want)
	}
	headers := bag{}
	duplicate := frame.Publish{MessageID: "m", Headers: func(f *frame.Fields) { f.Integer("x-seq", 8) }, Baggage: baggage}
	must.Get(content(split(t, frame.AppendPublish(nil, 1, 4096, &duplicate))[1].Payload, headers))(t)
	if !maps.Equal(headers, bag{"tenant": "blue", "shelf": int64(3), "x-seq": int64(8)}) {
		t.Errorf("the copy's headers are %v", headers)
	}
}

func TestAppendPublish_omitsEmptyProperties(t *testing.T) {
	t.Parallel()
	frames := split(t, frame.AppendPublish(nil, 1, 4096, &frame.Publish{}))
	if len(frames) != 2 || len(frames[1].Payload) != 2+2+8+2+1 {
		t.Fatalf("%d frames, the header has %d bytes", len(frames), len(frames[1].Payload))
	}
	if h, err := content(frames[1].Payload, bag{}); err != nil || named(h) != (frame.Header{}) {
		t.Errorf("read %+v (%v)", h, err)
	}
}

func TestAppendPublish_truncatesLongNames(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 300)
	frames := split(t, frame.AppendPublish(nil, 1, 4096, &frame.Publish{MessageID: long}))
	if h, err := content(frames[1].Payload, bag{}); err != nil || h.MessageID != long[:255] {
		t.Errorf("an id of %d bytes (%v)", len(h.MessageID), err)
	}
}

// raw is a method frame with the given payload.
func raw(payload ...byte) []byte {
	out := []byte{1, 0, 1, 0, 0, 0, byte(len(payload))}
	return append(append(out, payload...), 0xCE)
}

func TestFrame_parsesConfirms(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		method byte
		flags  byte
		kind   frame.Kind
		many   bool
	}{
		"one ack":    {80, 0, frame.Ack, false},
		"many acks":  {80, 1, frame.Ack, true},
		"one nack":   {120, 0, frame.Nack, false},
		"many nacks": {120, 3, frame.Nack, true},
	} {
		f := split(t, raw(0, 60, 0, c.method, 0, 0, 0, 0, 0, 1, 0, 2, c.flags))[0]
		tag, many, err := f.Confirm()
		if f.Kind() != c.kind || tag != 65538 || many != c.many || err != nil {
			t.Errorf("%s: kind %d, tag %d, multiple %v, %v", name, f.Kind(), tag, many, err)
		}
	}
	if f := split(t, raw(0, 60, 0, 80, 1))[0]; f.Kind() == frame.Ack {
		if _, _, err := f.Confirm(); !errors.Is(err, frame.ErrMalformed) {
			t.Errorf("a short answer: %v", err)
		}
	}
}

func TestAppendAckAndNack_parseAsConfirms(t *testing.T) {
	t.Parallel()
	f := split(t, frame.AppendAck(nil, 1, 77, true))[0]
	if tag, many, err := f.Confirm(); f.Kind() != frame.Ack || tag != 77 || !many || err != nil {
		t.Errorf("ack: %d %v %v", tag, many, err)
	}
	reject := split(t, frame.AppendReject(nil, 1, 9, true))[0]
	if want := []byte{0, 60, 0, 90, 0, 0, 0, 0, 0, 0, 0, 9, 1}; !bytes.Equal(reject.Payload, want) {
		t.Errorf("reject: % x", reject.Payload)
	}
	nack := split(t, frame.AppendNack(nil, 1, 9, false))[0]
	if want := []byte{0, 60, 0, 120, 0, 0, 0, 0, 0, 0, 0, 9, 2}; !bytes.Equal(nack.Payload, want) {
		t.Errorf("nack: % x", nack.Payload)
	}
}

func TestRoute_read(t *testing.T) {
	t.Parallel()
	var got frame.Route
	deliver := raw(append([]byte{0, 60, 0, 60, 1, 'c', 0, 0, 0, 0, 0, 0, 0, 5, 1}, "\x06orders\x01k"...)...)
	err := got.Read(&split(t, deliver)[0])
	clear(deliver) // as the next read of a socket would
	if want := (frame.Route{Tag: 5, Redelivered: true, Exchange: "orders", RoutingKey: "k"}); err != nil || got != want {
		t.Errorf("delivery: %+v (%v)", got, err)
	}
	returned := raw(append([]byte{0, 60, 0, 50, 1, 56}, "\x08NO_ROUTE\x06orders\x01q"...)...)
	err = got.Read(&split(t, returned)[0])
	clear(returned)
	if want := (frame.Route{Code: 312, Text: "NO_ROUTE", Exchange: "orders", RoutingKey: "q"}); err != nil || got != want {
		t.Errorf("return: %+v (%v)", got, err)
	}
}

func TestTable_readsOrSkipsEveryType(t *testing.T) {
	t.Parallel()
	table := "\x01bb\xff" + "\x01BB\xff" + "\x01ss\xff\xfe" + "\x01uu\xff\xfe" + "\x01iI\xff\xff\xff\xfd" + "\x01ji\xff\xff\xff\xfd" +
		"\x01ll\x00\x00\x00\x00\x00\x00\x01\x00" + "\x01TT\x00\x00\x00\x00\x00\x00\x00\x02" + "\x01SS\x00\x00\x00\x02hi" + "\x01xx\x00\x00\x00\x01y" +
		"\x01tt\x01" + "\x01VV" + "\x01ff\x00\x00\x00\x00" + "\x01dd\x00\x00\x00\x00\x00\x00\x00\x00" + "\x01DD\x00\x00\x00\x00\x00" +
		"\x01AA\x00\x00\x00\x02t\x01" + "\x01FF\x00\x00\x00\x04\x01kt\x00" + "\x01zB\x09"
	header := append([]byte{0, 60, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0x20, 0, 0, 0, 0, byte(len(table))}, table...)
	f := frame.Frame{Type: frame.TypeHeader, Payload: header}
	got := bag{}
	must.Get(content(f.Payload, got))(t)
	want := bag{
		"b": int64(-1), "B": int64(255), "s": int64(-2), "u": int64(65534), "i": int64(-3), "j": int64(4294967293), "l": int64(256),
		"T": int64(2_000_000), "S": "hi", "x": "y", "z": int64(9),
	}
	if !maps.Equal(got, want) {
		t.Errorf("got %v\nwant %v", got, want)
	}
}

func TestSplit_rejectsMalformedFrames(t *testing.T) {
	t.Parallel()
	for name, bytes := range map[string][]byte{
		"no end octet": {1, 0, 1, 0, 0, 0, 0, 0},
		"a huge size":  {1, 0, 1, 0xff, 0, 0, 0, 0},
		"a greeting":   []byte("AMQP\x00\x00\x09\x01 and more of it"),
	} {
		if _, complete, err := frame.Split(bytes); complete || (name != "a greeting" && !errors.Is(err, frame.ErrMalformed)) {
			t.Errorf("%s: whole %v, %v", name, complete, err)
		}
	}
	for i := range 13 {
		if _, complete, err := frame.Split(raw(0, 60, 0, 80, 1)[:min(i, 12)]); complete || err != nil {
			t.Errorf("%d bytes: whole %v, %v", i, complete, err)
		}
	}
}

// FuzzFrame parses arbitrary input as every kind of frame.
func FuzzFrame(f *testing.F) {
	f.Add(frame.AppendPublish(nil, 1, 4096, &frame.Publish{MessageID: "m", Headers: func(f *frame.Fields) { f.Text("k", "v") }, Body: []byte("b")}))
	f.Add(frame.AppendPublish(nil, 1, 4096, &frame.Publish{MessageID: "m", Expiration: time.Minute}))
	f.Add(frame.AppendAck(nil, 1, 1, true))
	f.Fuzz(func(t *testing.T, b []byte) {
		var route frame.Route
		for len(b) > 0 {
			one, complete, err := frame.Split(b)
			if err != nil || !complete {
				return
			}
			switch one.Kind() {
			case frame.Ack, frame.Nack:
				_, _, err = one.Confirm()
			case frame.Deliver, frame.Return:
				err = route.Read(&one)
			default:
				var h frame.Header
				if h, err = content(one.Payload, bag{}); err == nil && h.Expiration > 0 {
					if ms, _ := strconv.ParseInt(string(h.ExpirationIn(one.Payload)), 10, 64); ms != h.Expiration.Milliseconds() {
						t.Fatalf("digits %q for an expiration of %v", h.ExpirationIn(one.Payload), h.Expiration)
					}
				}
			}
			if err != nil && !errors.Is(err, frame.ErrMalformed) {
				t.Fatalf("an error of another kind: %v", err)
			}
			b = b[one.Size:]
		}
	})
}

func TestFields_encodesEveryType(t *testing.T) {
	t.Parallel()
	var f frame.Fields
	f.Value("a", map[string]any{"z": int64(-1), "b": true, "c": []any{"x", nil, 0.5, false}})
	want := "\x01aF\x00\x00\x00\x28" + "\x01bt\x01" + "\x01cA\x00\x00\x00\x12" + "S\x00\x00\x00\x01x" + "V" + "d\x3f\xe0\x00\x00\x00\x00\x00\x00" + "t\x00" + "\x01zl\xff\xff\xff\xff\xff\xff\xff\xff"
	if got := f.String(); got != want {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func content(payload []byte, sink frame.Sink) (h frame.Header, err error) {
	err = h.Read(string(payload), sink)
	return h, err
}

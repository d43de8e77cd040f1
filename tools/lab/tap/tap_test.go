//go:build all

package tap

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"testing"
	"time"

	"spillway/internal/testutil/must"
)

const protocolHeader = "AMQP\x00\x00\x09\x01"

func encode(kind, channel byte, payload string) []byte {
	head := binary.BigEndian.AppendUint32([]byte{kind, 0, channel}, uint32(len(payload)))
	return append(append(head, payload...), 0xce)
}

func message(channel byte, method, headers string) []byte {
	return slices.Concat(encode(1, channel, method), encode(2, channel, headers), encode(3, channel, "a body with \x0dx-retry-delay"))
}

func opening() []byte {
	return slices.Concat([]byte(protocolHeader), encode(1, 1, "\x00\x55\x00\x0a\x00"), encode(1, 2, "\x00\x55\x00\x0a\x00"))
}

func published(channel byte, headers string) []byte {
	return message(channel, "\x00\x3c\x00\x28", headers)
}

func delivered(flag, headers string) []byte {
	return message(1, "\x00\x3c\x00\x3c\x01c\x00\x00\x00\x00\x00\x00\x00\x01"+flag, headers)
}

const ack, nack = 80, 120

func confirm(channel, method, tag, multiple byte) []byte {
	return encode(1, channel, string([]byte{0, 60, 0, method, 0, 0, 0, 0, 0, 0, 0, tag, multiple}))
}

func TestLogIsTheSameForAnyReadSize(t *testing.T) {
	t.Parallel()
	const retry = "\x0dx-retry-delay"
	at := func(ms int) time.Time { return time.UnixMilli(int64(ms)) }
	for _, size := range []int{1, 5, 1000} {
		var log Log
		c := newConnection(&log)
		for ms, step := range []struct {
			observe func([]byte, time.Time)
			data    []byte
		}{
			0:  {c.fromClient, opening()},
			1:  {c.fromClient, published(1, "")},
			2:  {c.fromClient, published(1, "")},
			3:  {c.fromClient, slices.Concat(published(1, ""), published(1, ""), published(1, ""))},
			4:  {c.fromClient, slices.Concat(published(2, retry), published(3, ""))}, // channel 3 has no confirms
			5:  {c.fromBroker, confirm(1, ack, 2, 0)},                                // out of order
			6:  {c.fromBroker, confirm(1, nack, 3, 0)},
			7:  {c.fromBroker, confirm(2, ack, 1, 0)},
			8:  {c.fromBroker, confirm(1, ack, 4, 1)}, // tags 1 and 4; 5 is never confirmed
			9:  {c.fromBroker, slices.Concat(delivered("\x00", ""), delivered("\x01", retry))},
			10: {c.fromBroker, slices.Concat(delivered("\x00", retry), message(1, "\x00\x3c\x00\x32", retry))}, // and a basic.return
		} {
			for chunk := range slices.Chunk(step.data, size) {
				step.observe(chunk, at(ms))
			}
		}
		slices.Sort(log.ConfirmLatencies)
		if !slices.Equal(log.ConfirmLatencies, []time.Duration{3 * time.Millisecond, 5 * time.Millisecond, 7 * time.Millisecond}) ||
			!slices.Equal(log.Publishes, []time.Time{at(1), at(2), at(3), at(3), at(3), at(4)}) ||
			!slices.Equal(log.RetryConfirms, []time.Time{at(7)}) || !slices.Equal(log.RetryDeliveries, []time.Time{at(10)}) {
			t.Errorf("reads of %d bytes: %+v", size, log)
		}
	}
}

func TestTapForwardsAndTimes(t *testing.T) {
	t.Parallel()
	broker := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer broker.Close()
	tap := must.Get(Listen(t.Context(), broker.Addr().String()))(t)
	client := must.Get(net.Dial("tcp", tap.Addr()))(t)
	defer client.Close()
	server := must.Get(broker.Accept())(t)
	defer server.Close()
	send := func(from, to net.Conn, data []byte) {
		must.Get(from.Write(data))(t)
		got := make([]byte, len(data))
		must.Get(io.ReadFull(to, got))(t)
		if !bytes.Equal(got, data) {
			t.Errorf("forwarded %q, want %q", got, data)
		}
	}
	began := time.Now()
	send(client, server, slices.Concat(opening(), published(1, "")))
	send(server, client, confirm(1, ack, 1, 0))
	roundTrip := time.Since(began)
	if log := tap.Close(); len(log.ConfirmLatencies) != 1 || log.ConfirmLatencies[0] <= 0 || log.ConfirmLatencies[0] > roundTrip {
		t.Errorf("confirms %v, want one within %v", log.ConfirmLatencies, roundTrip)
	}
}

func FuzzConnection(f *testing.F) {
	f.Add(slices.Concat(opening(), published(1, "")), slices.Concat(confirm(1, ack, 1, 1), delivered("\x00", "")))
	f.Add(opening(), slices.Concat(encode(1, 1, "\x00\x3c\x00\x50"), encode(1, 1, "\x00\x3c\x00\x3c\xff"), encode(1, 1, "")))
	f.Fuzz(func(_ *testing.T, client, broker []byte) {
		c := newConnection(new(Log))
		c.fromClient(client, time.Time{})
		c.fromBroker(broker, time.Time{})
	})
}

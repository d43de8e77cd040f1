package wiretap

import (
	"bytes"
	"context"
	"io"
	"slices"
	"testing"
	"testing/iotest"
	"time"

	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/testutil/must"
)

// dividing is a Shortener that divides each expiration.
type dividing time.Duration

func (dividing) Declaring(string) func()           { return nil }
func (dividing) Binding(string) func()             { return nil }
func (dividing) Consuming(context.Context, string) {}
func (dividing) Rejecting(context.Context)         {}
func (d dividing) Publishing(_ context.Context, _, _ string, expiration time.Duration) time.Duration {
	return expiration / time.Duration(d)
}

func shortened(t *testing.T, src io.Reader, by dividing) []byte {
	t.Helper()
	return must.Get(io.ReadAll((&shortening{src: src, shortener: by, responses: newResponses(io.Discard)}).reader(t.Context())))(t)
}

func expiring() []byte {
	return slices.Concat(protocolHeader, ch1.open(), ch1.method(frame.QueueDeclare, reserved, "q", 0, noTable),
		ch1.method(frame.BasicPublish, reserved, "x", "retry", 0), ch2.ack(1, 0),
		ch1.content(&frame.Publish{MessageID: "m", Expiration: 5 * time.Minute, Body: []byte("body")}))
}

func TestShortening_rewritesOnlyTheExpiration(t *testing.T) {
	t.Parallel()
	want := bytes.Replace(expiring(), []byte("300000"), []byte("001000"), 1)
	if got := shortened(t, iotest.OneByteReader(bytes.NewReader(expiring())), 300); !bytes.Equal(got, want) || bytes.Equal(got, expiring()) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

// FuzzShortening checks that any bytes pass, however they are split, and that only digits change.
func FuzzShortening(f *testing.F) {
	f.Add(expiring())
	f.Add(expiring()[:len(expiring())-3])
	f.Add([]byte("\x16\x03 is the start of TLS"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if got := shortened(t, bytes.NewReader(data), 1); !bytes.Equal(got, data) {
			t.Fatalf("got %q", got)
		}
		got := shortened(t, bytes.NewReader(data), 300)
		if bytewise := shortened(t, iotest.OneByteReader(bytes.NewReader(data)), 300); len(got) != len(data) || !bytes.Equal(got, bytewise) {
			t.Fatalf("got %q\nbyte by byte %q", got, bytewise)
		}
		for i := range got {
			if got[i] != data[i] && (data[i] < '0' || data[i] > '9') {
				t.Fatalf("byte %d has changed: %q", i, got)
			}
		}
	})
}

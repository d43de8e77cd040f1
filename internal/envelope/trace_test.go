package envelope_test

import (
	"encoding/binary"
	"math"
	"testing"
	"time"

	"spillway/internal/envelope"
)

func traceOf(run string, seq int64, at time.Time) envelope.Trace {
	return envelope.Identity{Run: run, Seq: seq}.UUID(at).Trace()
}

func TestTrace_parentIsW3CFormat(t *testing.T) {
	t.Parallel()
	trace := envelope.Trace{ID: [16]byte{0: 0x4b, 15: 0x36}, Span: [8]byte{0: 0x0f, 7: 0xb7}}
	for sampled, want := range map[bool]string{
		true:  "00-4b000000000000000000000000000036-0f000000000000b7-01",
		false: "00-4b000000000000000000000000000036-0f000000000000b7-00",
	} {
		if got := trace.Parent(sampled); got != want {
			t.Errorf("sampled %v: %s, want %s", sampled, got, want)
		}
	}
}

func TestTrace_uniquePerMessageAndRun(t *testing.T) {
	t.Parallel()
	traces, spans := map[[16]byte]bool{}, map[[8]byte]bool{}
	for _, run := range []string{"20260101t000000-abcd", "20260101t000000-abce"} {
		for seq := range int64(5000) {
			got := traceOf(run, seq, moment)
			if traces[got.ID] || spans[got.Span] || got.Span == [8]byte{} {
				t.Fatalf("run %s, message %d: %x was there before, or is none", run, seq, got)
			}
			traces[got.ID], spans[got.Span] = true, true
		}
	}
	if first, again := traceOf("r", 7, moment), traceOf("r", 7, moment); first != again {
		t.Error("the second publish of a message has another trace")
	}
}

// TestTrace_ratioSamplingIsUniform samples by the last eight bytes, like TraceIDRatioBased in
// OpenTelemetry for Go.
func TestTrace_ratioSamplingIsUniform(t *testing.T) {
	t.Parallel()
	const n, ratio = 10_000, 1.0 / 16
	taken := 0
	for seq := range int64(n) {
		id := traceOf("20260101t000000-abcd", seq, moment).ID
		if binary.BigEndian.Uint64(id[8:])>>1 < uint64(ratio*(1<<63)) {
			taken++
		}
	}
	if math.Abs(float64(taken)-n*ratio) > n*ratio/10 {
		t.Errorf("%d of %d were sampled, want about %v", taken, n, n*ratio)
	}
}

package envelope

import (
	"encoding/json"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
)

func TestCompact_roundTrip(t *testing.T) {
	t.Parallel()
	draw := rand.New(rand.NewPCG(1, 2))
	for size := MinCompactSize; size < MinSize; size++ {
		sku, count := draw.IntN(1_000_000), 1+draw.IntN(1_000_000)
		h := Headers{Seq: draw.Int64N(MaxSeq), ScheduledAt: minMicros + draw.Int64N(1e9)}
		body := AppendCompact(nil, sku, count, size)
		o, ok := DecodeCompact(body, &h)
		if len(body) != size || !json.Valid(body) || !ok || o.Data != (Data{SKU: SKU(sku), Count: count}) ||
			o.Aggregate.ID != "order-"+strconv.FormatInt(h.Seq, 10) || o.OccurredAt.UnixMicro() != h.ScheduledAt {
			t.Fatalf("%d units of SKU %d in %d bytes: %s gives %+v, %v", count, sku, size, body, o, ok)
		}
	}
}

func TestDecodeCompact_refusesAForeignMessage(t *testing.T) {
	t.Parallel()
	for _, h := range []Headers{{Seq: NoSeq, ScheduledAt: minMicros}, {Seq: 1}} {
		if o, ok := DecodeCompact([]byte(`"0000100001"`), &h); ok {
			t.Errorf("%+v gives %+v", h, o)
		}
	}
}

func FuzzDecodeCompact(f *testing.F) {
	for _, seed := range []string{`"003e700002"`, `"003e700002xx"`, `"003e700000"`, `"003e700002x"x"`, `"+03e700002"`, `"003e70000"`, `{"id":"000001"}`, `"`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		o, ok := DecodeCompact(body, &Headers{ScheduledAt: minMicros})
		if !ok {
			return
		}
		sku, _ := strconv.Atoi(strings.TrimPrefix(o.Data.SKU, "SKU-"))
		if again := AppendCompact(nil, sku, o.Data.Count, len(body)); o.Data.Count == 0 || !strings.EqualFold(string(again), string(body)) {
			t.Errorf("%q was read as %q", body, again)
		}
	})
}

package sparse

import (
	"maps"
	"math/rand/v2"
	"testing"
)

func TestTable_lastSetWins(t *testing.T) {
	t.Parallel()
	const messages = 3 * pageSize
	source, want := rand.New(rand.NewPCG(1, 2)), map[int64]uint8{}
	var table Table[uint8]
	for range 20 * messages {
		seq, value := source.Int64N(messages), uint8(source.IntN(4))
		if seq < pageSize { // all end up with the same value
			value = 3
		}
		table.Set(seq, value)
		want[seq] = value
	}
	for _, other := range []int64{-1, messages, 1 << 40} {
		if got := table.At(other); got != 0 {
			t.Errorf("message %d, which has no value, has %d", other, got)
		}
	}
	got, last := map[int64]uint8{}, int64(-1)
	for seq, value := range table.All() {
		if value == 0 || seq <= last || table.At(seq) != value {
			t.Fatalf("message %d after %d has %d, and %d by itself", seq, last, value, table.At(seq))
		}
		got[seq], last = value, seq
	}
	maps.DeleteFunc(want, func(_ int64, value uint8) bool { return value == 0 })
	if !maps.Equal(got, want) {
		t.Errorf("%d messages have a value, want %d", len(got), len(want))
	}
	if table.pages[0].values != nil || table.pages[1].values == nil {
		t.Error("only messages that are alike share a value")
	}
	for seq := range table.All() {
		if seq > 0 {
			t.Error("the walk goes on after its end")
		}
		break
	}
}

// TestTable_sharesEqualValues checks sharing for any order of writes and any number of changes.
func TestTable_sharesEqualValues(t *testing.T) {
	t.Parallel()
	const messages = 10 * pageSize
	var table Table[uint16]
	for _, value := range []uint16{1, 3, 7} {
		open := 0
		for _, seq := range rand.New(rand.NewPCG(3, 4)).Perm(messages) {
			table.Set(int64(seq), value)
		}
		for i := range table.pages {
			if p := &table.pages[i]; p.values != nil || p.counts != nil || p.shared != value {
				open++
			}
		}
		if open > 0 || len(table.pages) != messages/pageSize {
			t.Errorf("with %d for all, %d of %d pages keep one for each message", value, open, len(table.pages))
		}
	}
}

func BenchmarkSet(b *testing.B) {
	var table Table[uint16]
	seq := int64(0)
	for b.Loop() {
		table.Set(seq, 1)
		seq++
	}
}

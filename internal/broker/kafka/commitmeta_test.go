package kafka

import (
	"reflect"
	"testing"
)

func TestCommitMeta_roundTrip(t *testing.T) {
	t.Parallel()
	n := commitMeta{deliveredUpTo: 20, done: []span{{11, 13}, {15, 16}}, requeued: []requeueCount{{10, 1}, {14, 3}}}
	text := n.encode(10)
	if text != "10 1+2 2+1 0*1 4*3" {
		t.Errorf("it is written as %q", text)
	}
	got := parseCommitMeta(10, text)
	if !reflect.DeepEqual(got, n) || got.countFinished() != 3 {
		t.Errorf("it was read as %+v, with %d finished", got, got.countFinished())
	}
	type about struct {
		done  bool
		times int
	}
	want := map[int64]about{10: {false, 2}, 11: {true, 0}, 12: {true, 0}, 13: {false, 1}, 14: {false, 4}, 15: {true, 0}, 16: {false, 1}, 20: {false, 0}}
	for offset := int64(10); offset <= 20; offset++ {
		w, asked := want[offset]
		if done, times := got.lookup(offset); asked && (about{done, times}) != w {
			t.Errorf("record %d: got %v, %d; want %+v", offset, done, times, w)
		}
	}
}

func TestCommitMeta_truncates(t *testing.T) {
	t.Parallel()
	n := commitMeta{deliveredUpTo: 100_000}
	for offset := int64(0); offset < n.deliveredUpTo; offset += 2 {
		n.done = append(n.done, span{offset, offset + 1})
	}
	text := n.encode(0)
	got := parseCommitMeta(0, text)
	if len(text) > maxMetaBytes || len(got.done) < maxMetaBytes/5 || !reflect.DeepEqual(got.done, n.done[:len(got.done)]) {
		t.Errorf("%d bytes encode %d finished ranges", len(text), len(got.done))
	}
}

func FuzzParseCommitMeta(f *testing.F) {
	for _, text := range []string{"", "kgo-1234", "10 1+2 2+1 0*1 4*3", "-1", "1 1+", "1 9223372036854775807+9", "5 -1+3", "0 1*0"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		n := parseCommitMeta(100, text)
		if n.deliveredUpTo != 0 && n.deliveredUpTo < 100 {
			t.Errorf("%q has the delivered offset %d", text, n.deliveredUpTo)
		}
		end := int64(100)
		for _, s := range n.done {
			if s.from < end || s.to <= s.from {
				t.Errorf("%q has the finished ranges %v", text, n.done)
			}
			end = s.to
		}
	})
}

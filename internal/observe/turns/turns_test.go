package turns

import (
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/observe/wiretap"
	"spillway/internal/validate/writes"
)

func observe(l *Log, seq int64, kinds ...wiretap.Kind) {
	for _, kind := range kinds {
		l.Observe(&wiretap.Event{Kind: kind, Seq: seq})
	}
}

func TestLog_settledIsTheAckThatFinishesAMessage(t *testing.T) {
	t.Parallel()
	l := NewLog(true)
	observe(l, 0, wiretap.Delivered, wiretap.Published, wiretap.Acked) // a retry copy
	observe(l, 1, wiretap.Delivered, wiretap.Rejected)                 // into a retry queue
	observe(l, 2, wiretap.Delivered, wiretap.Acked)
	for seq := range int64(3) { // the third is a duplicate
		observe(l, seq, wiretap.Delivered, wiretap.Acked)
	}
	want := map[int64]writes.Turn{0: {Delivered: 1, Settled: 8}, 1: {Delivered: 3, Settled: 10}, 2: {Delivered: 5, Settled: 6}}
	if got := l.Turns(); !maps.Equal(got.Of, want) || got.Concurrent {
		t.Errorf("%+v, want %+v", got, want)
	}
	l.Observe(&wiretap.Event{Kind: wiretap.Acked, Seq: 3, DeliveredAt: time.Unix(2, 0)})
	l.Observe(&wiretap.Event{Kind: wiretap.Acked, Seq: 4, DeliveredAt: time.Unix(1, 0)})
	if !l.Turns().Concurrent {
		t.Error("acks out of order are not concurrent")
	}
	l.Observe(&wiretap.Event{Kind: wiretap.Blind, Seq: -1})
	if got := l.Turns(); got != nil {
		t.Errorf("after unseen traffic: %+v", got)
	}
}

func TestLog_Await(t *testing.T) {
	t.Parallel()
	const never = time.Hour
	for name, c := range map[string]struct {
		onWire, expectsCommit bool
		ack, commit, want     time.Duration
	}{
		"the ack":                       {onWire: true, ack: 30 * time.Millisecond, commit: never, want: 30 * time.Millisecond},
		"a commit after an early ack":   {onWire: true, expectsCommit: true, ack: time.Millisecond, commit: 40 * time.Millisecond, want: 40 * time.Millisecond},
		"the commit without a proxy":    {expectsCommit: true, ack: never, commit: 20 * time.Millisecond, want: 20 * time.Millisecond},
		"a message that writes nothing": {onWire: true, expectsCommit: true, ack: time.Millisecond, commit: never, want: 501 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			l, start := NewLog(c.onWire), time.Now()
			defer time.AfterFunc(c.ack, func() { observe(l, 0, wiretap.Acked) }).Stop()
			defer time.AfterFunc(c.commit, func() { l.Committed(0) }).Stop()
			if goesOn := l.Await(t.Context(), 0, c.expectsCommit); !goesOn || time.Since(start) != c.want {
				t.Errorf("%s: %t after %v, want %v", name, goesOn, time.Since(start), c.want)
			}
		})
	}
}

func TestLog_Await_givesUpOnASlowService(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l, seq := NewLog(true), int64(0)
		for ; ; seq++ { // each takes 190 ms more than its share, so 2 s last for ten
			ack := time.AfterFunc(290*time.Millisecond, func() { observe(l, seq, wiretap.Acked) })
			if !l.Await(t.Context(), seq, false) {
				ack.Stop()
				break
			}
		}
		if seq != 10 {
			t.Errorf("it gave up at message %d, want 10", seq)
		}
	})
}

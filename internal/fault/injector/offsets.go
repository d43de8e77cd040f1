package injector

import (
	"maps"
	"time"
)

// This file times a kill on Kafka. A client with auto-commit commits on a timer what it has handed to the
// handler, finished or not. A fast handler is nearly always finished by then, so a drill stalls it
// until the timer must have fired.

const (
	// autoCommitStall outlasts the 5 s of auto.commit.interval.ms, the default of librdkafka and of the Java client.
	autoCommitStall = 6 * time.Second
	// commitWatch is how long a kill looks for commits that are frequent enough to need no such stall.
	commitWatch = 1500 * time.Millisecond
	// commitLatency is the time allowed for a commit to reach the broker.
	commitLatency = 250 * time.Millisecond
)

// offsetWatch learns how often a consumer group commits. It follows each partition, since the commits of
// several members look frequent in their sum.
type offsetWatch struct {
	since    time.Time           // of the first observation
	offsets  map[int32]int64     // the last one, by partition
	movedAt  map[int32]time.Time // when each was last seen to move
	interval time.Duration       // the latest time between two moves of a partition; 0 if none has moved twice
	stalled  bool                // the offsets stood still through a whole autoCommitStall, so no timer commits them
}

// observe records the committed offsets, and reports whether any has moved since the last call.
func (w *offsetWatch) observe(offsets map[int32]int64, now time.Time) (moved bool) {
	if w.since.IsZero() {
		w.since = now
		w.movedAt = map[int32]time.Time{}
	}
	for partition, before := range w.offsets {
		if offsets[partition] <= before {
			continue
		}
		if last, again := w.movedAt[partition]; again {
			w.interval = now.Sub(last)
		}
		w.movedAt[partition] = now
		moved = true
	}
	w.offsets = maps.Clone(offsets)
	return moved
}

// hasMoved reports whether a commit was seen at all.
func (w *offsetWatch) hasMoved() bool { return len(w.movedAt) > 0 }

// stall returns for how long the handler must be stalled before a kill, and false if it is too early to tell.
func (w *offsetWatch) stall(now time.Time) (length time.Duration, known bool) {
	switch {
	case w.stalled: // a commit after the stall shows that commits wait for the handler, as in Java's poll loop
		return 0, w.hasMoved()
	case w.interval > 0 && w.interval <= commitWatch:
		return 2*w.interval + commitLatency, true
	default:
		return autoCommitStall, now.Sub(w.since) >= commitWatch
	}
}

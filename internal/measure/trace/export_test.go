package trace

import (
	"testing"
	"time"
	"unsafe"
)

// Patient gives a receiver that answers as long as a busy machine can need. It comes before the first event.
func Patient(r *Recorder) {
	r.endWithin, r.receiver.timeout = time.Minute, time.Minute
}

// WriteOpen makes the trace of an open message on the caller's goroutine, where otherwise nobody may be at it.
func WriteOpen(r *Recorder, seq int64) {
	u := r.usual(seq)
	r.leave(u, seq&(places-1))
	u.mu.Unlock()
	for _, m := range r.shard(seq).left(Sampled, func(open int64, _ *note) bool { return open == seq }) {
		r.writer.write(&m)
	}
}

// NoteBytes is the size of a note, UsualBytes that of a usual message, and NotesFit how many open messages have room in each of the Shards.
const (
	NoteBytes    = unsafe.Sizeof(note{})
	UsualBytes   = unsafe.Sizeof(usual{})
	Counted      = noteBytes
	CountedUsual = usualBytes
	Shards       = shards
	NotesFit     = maxNotes
)

// Answered reports whether the receiver has taken or refused any spans.
func Answered(r *Recorder) bool {
	sent, unsent, _ := r.receiver.state()
	return sent+unsent > 0
}

// Places is after how many messages two share one.
const Places = places

// SendBatches sends n batches of one span each.
func SendBatches(t *testing.T, url string, n int) (sent, unsent int64, why error) {
	t.Helper()
	e, err := ParseEndpoint(url, func(string) string { return "" })
	if err != nil {
		t.Fatal(err)
	}
	r := newReceiver(e)
	r.timeout = time.Minute
	defer r.close()
	for range n {
		r.take(nil, 1)
	}
	return r.state()
}

package trace

import (
	"testing"
	"time"
	"unsafe"
)

// ExtendTimeouts sets timeouts that suffice on a busy machine. Call it before the first event.
func ExtendTimeouts(r *Recorder) {
	r.endTimeout, r.exporter.timeout = time.Minute, time.Minute
}

// WriteOpen writes the trace of an open message on the caller's goroutine. The writer must be idle.
func WriteOpen(r *Recorder, seq int64) {
	u := r.lockSlot(seq)
	r.evict(u, seq&(numSlots-1))
	u.mu.Unlock()
	for _, m := range r.shard(seq).extract(Sampled, func(open int64, _ *step) bool { return open == seq }) {
		r.writer.write(&m)
	}
}

// Actual and assumed sizes of a step and a slot. MaxSteps is the capacity of each of the Shards.
const (
	StepBytes        = unsafe.Sizeof(step{})
	SlotBytes        = unsafe.Sizeof(slot{})
	AssumedStepBytes = stepBytes
	AssumedSlotBytes = slotBytes
	Shards           = shards
	QueueSize        = queueSize
	MaxSteps         = maxSteps
)

// Dropped returns what End would report as dropped so far.
func Dropped(r *Recorder) int64 { return r.dropped.Load() }

// Exported reports whether any export has succeeded or failed.
func Exported(r *Recorder) bool {
	sent, unsent, _ := r.exporter.state()
	return sent+unsent > 0
}

// NumSlots is the distance between messages that share a slot.
const NumSlots = numSlots

// SendBatches sends n batches of one span each.
func SendBatches(t *testing.T, url string, n int) (sent, unsent int64, why error) {
	t.Helper()
	e, err := ParseEndpoint(url, func(string) string { return "" })
	if err != nil {
		t.Fatal(err)
	}
	r := newExporter(e)
	r.timeout = time.Minute
	defer r.close()
	for range n {
		r.export(nil, 1)
	}
	return r.state()
}

//go:build servers

package inbox

// SQLApplyBatch is the batch's statement, for the benchmark's bare loop.
const SQLApplyBatch = sqlApplyBatch

// Waiting returns the number of queued calls.
func (b *Batch) Waiting() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.waiting)
}

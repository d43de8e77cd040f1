package decoding

import (
	"slices"
	"sync"
)

// visibility finds commits that did not wait for the disk. Any other commit is flushed before it becomes
// visible (RecordTransactionCommit, xact.c). So one that is visible, and lies beyond the WAL that was flushed
// a moment later, had synchronous_commit off.
type visibility struct {
	mu      sync.Mutex
	samples []sample
}

// sample is a snapshot, with transaction ids of 32 bits, and the flushed WAL after it was taken.
type sample struct {
	next    uint32   // the ids from here on were not visible
	running []uint32 // nor were these
	flushed uint64
}

// sqlSample reads a sample. The snapshot is taken at the start of the statement.
const sqlSample = `select pg_snapshot_xmax(s)::text::bigint % 4294967296, array(select x::text::bigint % 4294967296 from pg_snapshot_xip(s) x),
  (pg_current_wal_flush_lsn() - '0/0')::bigint from pg_current_snapshot() s`

// maxSamples covers the time until such a commit is flushed, and so reaches the reader.
const maxSamples = 16

func (v *visibility) add(s sample) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.samples = append(v.samples[max(0, len(v.samples)-maxSamples+1):], s)
}

// wasEarly reports whether a commit that ends at an LSN was seen before it was flushed.
func (v *visibility) wasEarly(xid uint32, end uint64) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.ContainsFunc(v.samples, func(s sample) bool {
		return end > s.flushed && int32(xid-s.next) < 0 && !slices.Contains(s.running, xid) // ids wrap around
	})
}

package recorder

import (
	"fmt"
	"math"
	"slices"

	"spillway/internal/validate/account"
)

// groupSize is the number of timelines that are in memory at one time: 4 MB for ordinary messages.
// A block is read again for each group that has entries in it.
const groupSize = 10_000

// group is up to groupSize consecutive messages among the listed ones: those with a problem that get a
// timeline in the result directory.
type group struct {
	listed []account.Exception
	blocks []int // the blocks with their entries, in ascending order; see Recorder.blockCount
}

// blockCount returns the number of blocks of a stopped recorder: those in the file, then one per shard.
func (r *Recorder) blockCount() int { return len(r.spool.ends) + len(r.shards) }

// scan visits the entries of a block. A block that cannot be read makes all timelines incomplete.
func (ex *extraction) scan(block int, visit func(seq int64, e *entry)) {
	var err error
	if r := ex.recorder; block < len(r.spool.ends) {
		err = r.spool.scan(block, visit)
	} else {
		err = r.shards[block-len(r.spool.ends)].scan(visit)
	}
	if err != nil {
		ex.dropped = droppedRange{err: fmt.Errorf("read the recording: %w", err), maxSeq: math.MaxInt64}
	}
}

// index reads the whole recording. It builds a histogram of the due times for each kind of problem, and
// finds the blocks of each group.
func (ex *extraction) index() {
	for listed := range slices.Chunk(ex.listed, groupSize) {
		ex.groups = append(ex.groups, group{listed: listed})
	}
	for block := range ex.recorder.blockCount() {
		ex.scan(block, func(seq int64, e *entry) { ex.indexEntry(block, seq, e) })
	}
}

func (ex *extraction) indexEntry(block int, seq int64, e *entry) {
	ex.sequences = max(ex.sequences, seq+1)
	problemMask := ex.problems.At(seq)
	if problemMask == 0 {
		return
	}
	if e.kind == due {
		for i := range problemIndexes(problemMask) {
			ex.due[i].add(e.at, ex.faults)
		}
	}
	if i, listed := indexOf(ex.listed, seq); listed {
		if g := &ex.groups[i/groupSize]; len(g.blocks) == 0 || g.blocks[len(g.blocks)-1] != block {
			g.blocks = append(g.blocks, block)
		}
	}
}

// timelines yields the timelines of the listed messages, in sequence order. Each is valid until the
// next.
func (ex *extraction) timelines(yield func(*timeline) bool) {
	all := make([]timeline, min(groupSize, len(ex.listed)))
	for _, g := range ex.groups {
		for i, e := range g.listed {
			all[i] = timeline{Exception: e, head: all[i].head[:0], tail: all[i].tail[:0]}
		}
		for _, block := range g.blocks {
			ex.scan(block, func(seq int64, e *entry) {
				if i, inGroup := indexOf(g.listed, seq); inGroup {
					kept := *e
					kept.text = ex.redact(e.text)
					kept.extra = ex.redact(e.extra)
					all[i].add(kept, ex.limits)
				}
			})
		}
		for i := range g.listed {
			if !yield(&all[i]) {
				return
			}
		}
	}
}

package service

import (
	"hash/maphash"
	"slices"
)

// effects counts the distinct events about each message, by event id. It uses eight bytes per
// message, and more only for messages with several events.
type effects struct {
	seed  maphash.Seed
	first []uint64           // hash of the first event's id, by sequence; 0 if there is no event
	more  map[int64][]uint64 // hashes of further events
}

// noEventID stands in for the hash of an event that has no id.
const noEventID = 1

func newEffects() effects { return effects{seed: maphash.MakeSeed(), more: map[int64][]uint64{}} }

// add records an event. A duplicate is ignored, and an event without an id counts only if the
// message has no other.
func (e *effects) add(seq int64, event string) {
	id := uint64(noEventID)
	if event != "" {
		id = maphash.String(e.seed, event) | 2 // never 0 or noEventID
	}
	if missing := int(seq) + 1 - len(e.first); missing > 0 {
		e.first = append(e.first, make([]uint64, missing)...)
	}
	switch first := &e.first[seq]; {
	case *first <= noEventID:
		*first = id
	case id != noEventID && id != *first && !slices.Contains(e.more[seq], id):
		e.more[seq] = append(e.more[seq], id)
	}
}

// each calls f for every message that had effects, with their number.
func (e *effects) each(f func(seq, n int64)) {
	for seq, first := range e.first {
		if first != 0 {
			f(int64(seq), 1+int64(len(e.more[int64(seq)])))
		}
	}
}

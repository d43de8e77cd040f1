package completion

import (
	"hash/maphash"
	"slices"
)

// eventIDs counts the distinct events about each message, by event id. It uses eight bytes per
// message, and more only for messages with several events.
type eventIDs struct {
	seed  maphash.Seed
	first []uint64           // hash of the first event's id, by sequence; 0 if there is no event
	more  map[int64][]uint64 // hashes of further events
}

// noEventID stands in for the hash of an event that has no id.
const noEventID = 1

func newEventIDs() eventIDs { return eventIDs{seed: maphash.MakeSeed(), more: map[int64][]uint64{}} }

// add records an event. A duplicate is ignored, and an event without an id counts only if the
// message has no other.
func (e *eventIDs) add(seq int64, event string) {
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

// count returns the number of events about a message.
func (e *eventIDs) count(seq int64) int {
	if seq >= int64(len(e.first)) || e.first[seq] == 0 {
		return 0
	}
	return 1 + len(e.more[seq])
}

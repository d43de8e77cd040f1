package attribution

import (
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/postgres/decoding"
	"spillway/internal/validate/writes"
)

// Names finds the messages that a value names: by their id, by a business key, or by a UUID that only
// their content has.
type Names struct {
	idStart  string // the hexadecimal digits that all ids of the run have before their sequence number
	keys     []func(text string, each func(n int64))
	span     func() int64
	reversed int64

	mu           sync.Mutex // guards the maps
	uuids, older map[envelope.UUID]int64
}

const (
	// maxAhead is how far the sequence number of an id may exceed those that were due, since other
	// instances report their arrivals late.
	maxAhead = 1 << 24
	// uuidGeneration is half the number of UUIDs that are remembered.
	uuidGeneration = 250_000
	seqDigits      = 10
)

// NewNames returns the names of a run's messages. span returns a bound above every sequence number that
// was due. reversed is the number of messages of a run that sends their contents in reverse order;
// otherwise it is 0.
func NewNames(run string, keys []envelope.Key, span func() int64, reversed int64) *Names {
	id := envelope.Identity{Run: run}.UUID(time.Time{})
	n := &Names{idStart: hex.EncodeToString(id[8:11]), span: span, reversed: reversed}
	for _, k := range keys {
		if k.Distinctive() {
			n.keys = append(n.keys, k.Finder(run))
		}
	}
	return n
}

func (n *Names) content(seq int64) int64 { return writes.Content(seq, n.reversed) }

// Learn remembers the values of {{uuid}} in the text of a message, and reports whether it has any.
func (n *Names) Learn(seq int64, text string) (found bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	eachUUID(text, func(id envelope.UUID) {
		if n.uuids == nil || len(n.uuids) >= uuidGeneration {
			n.uuids, n.older = map[envelope.UUID]int64{}, n.uuids
		}
		n.uuids[id], found = seq+1, true
	})
	return found
}

// eachUUID finds the UUIDs that {{uuid}} and {{uuid 4}} may have made.
func eachUUID(text string, each func(envelope.UUID)) {
	const length, versionAt = 36, 13
	for _, mark := range [...]string{"-8", envelope.Version4Mark} {
		for from := versionAt; from < len(text); from++ {
			i := strings.Index(text[from:], mark)
			from += i
			if i < 0 || from-versionAt+length > len(text) {
				break
			}
			if id, ok := envelope.ParseUUID(text[from-versionAt:][:length]); ok {
				each(id)
			}
		}
	}
}

// mentions are the messages that some values name.
type mentions struct{ byID, byKey []int64 }

// best returns the messages, each once. Ids outrank keys, which a service may also make up itself.
func (m *mentions) best() []int64 {
	seqs := m.byID
	if len(seqs) == 0 {
		seqs = m.byKey
	}
	return slices.Compact(slices.Sorted(slices.Values(seqs)))
}

// Find returns the messages that a text names.
func (n *Names) Find(text string) []int64 {
	var m mentions
	n.findIn(text, &m)
	return m.best()
}

// find adds the messages that a column names.
func (n *Names) find(c *decoding.Column, m *mentions) {
	if len(c.Value) < 2 || isNumber(c.Type) && len(c.Value) < len("1000000000") || strings.HasPrefix(c.Type, "timestamp") {
		return // only a key with {{run}} can be a number
	}
	n.findIn(c.Value, m)
	if digits, ok := strings.CutPrefix(c.Value, `\x`); ok && c.Type == "bytea" {
		stored, _ := hex.DecodeString(digits) // the server has encoded it
		n.findIn(string(stored), m)
	}
}

func (n *Names) findIn(text string, m *mentions) {
	lower, span := strings.ToLower(text), n.span()
	for rest, found := lower, true; found; {
		_, rest, found = strings.Cut(rest, n.idStart[:4])
		if !found {
			break
		}
		digits, ok := strings.CutPrefix(strings.TrimPrefix(rest, "-"), n.idStart[4:])
		if !ok || len(digits) < seqDigits {
			continue
		}
		if seq, err := strconv.ParseUint(digits[:seqDigits], 16, 4*seqDigits); err == nil && int64(seq) < span+maxAhead {
			m.byID = append(m.byID, int64(seq))
		}
	}
	for _, find := range n.keys {
		find(text, func(number int64) {
			if seq := n.content(number); seq < span {
				m.byKey = append(m.byKey, seq)
			}
		})
	}
	eachUUID(lower, func(id envelope.UUID) {
		n.mu.Lock()
		defer n.mu.Unlock()
		if next := max(n.uuids[id], n.older[id]); next > 0 {
			m.byKey = append(m.byKey, next-1)
		}
	})
}

package attribution

import (
	"encoding/hex"
	"regexp"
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
// their body has.
type Names struct {
	// runDigits are the six hexadecimal digits that all ids of the run share. A hyphen may follow the fourth:
	// they are the Rs in xxxxxxxx-xxxx-7xxx-RRRR-RRssssssssss, where the s digits are the sequence number.
	runDigits string
	idPattern *regexp.Regexp
	runNumber string // the value of {{run}}
	keys      []func(text string, each func(n int64))
	orderKeys []func(text string, each func(drillSeq int64))
	span      func() int64
	order     writes.Order
	seqOf     map[int64]int64 // the inverse of order: this run's sequence numbers by drillSeq; nil for a nil order

	mu           sync.Mutex // guards uuids and older
	uuids, older map[envelope.UUID]origin
}

// origin is the message that has a UUID, and which of its UUIDs that is.
type origin struct {
	seq   int64
	index int32
}

const (
	// maxAhead is how far the sequence number of an id may exceed those that were due, since other
	// instances report their arrivals late.
	maxAhead = 1 << 24
	// uuidGeneration is the size at which Names.uuids replaces Names.older, and starts again empty.
	uuidGeneration = 250_000
	seqDigits      = 10 // a message id ends with its sequence number, in this many hexadecimal digits
)

// NewNames returns the names of a run's messages. span returns a bound above every sequence number that
// was due. order is nil unless the run is a reference run.
func NewNames(run string, keys []envelope.Key, span func() int64, order writes.Order) *Names {
	id := envelope.Identity{Run: run}.UUID(time.Time{})
	n := &Names{runDigits: hex.EncodeToString(id[8:11]), runNumber: strconv.FormatInt(id.RunNumber(), 10), span: span, order: order}
	n.idPattern = regexp.MustCompile(`(?i)[0-9a-f]{8}-?[0-9a-f]{4}-?7[0-9a-f]{3}-?` + n.runDigits[:4] + `-?` + n.runDigits[4:] + `[0-9a-f]{10}`)
	if order != nil {
		n.seqOf = map[int64]int64{}
	}
	for seq, drillSeq := range order {
		n.seqOf[drillSeq] = int64(seq)
	}
	for _, k := range keys {
		if k.Distinctive() {
			n.keys = append(n.keys, k.Finder(run))
		}
	}
	return n
}

// AddOrderKeys adds the keys that all messages of an order share. Such a key names the first of them, in a
// commit that has no other name.
func (n *Names) AddOrderKeys(run string, keys []envelope.Key, firstOf func(order int64) (drillSeq int64)) {
	for _, k := range keys {
		if !k.Distinctive() {
			continue
		}
		find := k.Finder(run)
		n.orderKeys = append(n.orderKeys, func(text string, each func(int64)) {
			find(text, func(order int64) { each(firstOf(order)) })
		})
	}
}

// Learn remembers the values of {{uuid}} in the text of a message, and reports whether it has any.
func (n *Names) Learn(seq int64, text string) (found bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	index := int32(0)
	eachUUID(text, func(id envelope.UUID) {
		if n.uuids == nil || len(n.uuids) >= uuidGeneration {
			n.uuids, n.older = map[envelope.UUID]origin{}, n.uuids
		}
		index++
		n.uuids[id] = origin{seq, index}
	})
	return index > 0
}

func (n *Names) originOf(id envelope.UUID) (o origin, found bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if o, found = n.uuids[id]; !found {
		o, found = n.older[id]
	}
	return o, found
}

// eachUUID finds the UUIDs that {{uuid}}, {{uuid 4}} and {{uuid hex}} may have made. It searches for the start of
// their third group, which has the version, and parses the text around each match.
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
	eachHexUUID(text, each)
}

// eachHexUUID finds the UUIDs with envelope.Version4Mark that have no hyphens.
func eachHexUUID(text string, each func(envelope.UUID)) {
	const length, markAt = 32, 12
	for from := markAt; from < len(text); from++ {
		i := strings.Index(text[from:], strings.Trim(envelope.Version4Mark, "-"))
		from += i
		if i < 0 || from-markAt+length > len(text) {
			return
		}
		var id envelope.UUID
		start := from - markAt
		_, err := hex.Decode(id[:], []byte(text[start:][:length]))
		hasUUIDVariant := id[8]>>6 == 0b10
		if err == nil && hasUUIDVariant && !isHexAt(text, start-1) && !isHexAt(text, start+length) {
			each(id)
		}
	}
}

func isHexAt(text string, i int) bool {
	return i >= 0 && i < len(text) && strings.IndexByte("0123456789abcdef", text[i]) >= 0
}

// mentions are the messages that some values name.
type mentions struct{ byID, byKey, byOrder []int64 }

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
	isShortNumber := isNumber(c.Type) && len(c.Value) < envelope.MinKeyDigits
	if len(c.Value) < 2 || isShortNumber || strings.HasPrefix(c.Type, "timestamp") {
		return // such a value cannot be an id or a key
	}
	n.findIn(c.Value, m)
	if digits, ok := strings.CutPrefix(c.Value, `\x`); ok && c.Type == "bytea" {
		stored, _ := hex.DecodeString(digits) // the server has encoded it
		n.findIn(string(stored), m)
	}
}

func (n *Names) findIn(text string, m *mentions) {
	lower := strings.ToLower(text)
	span := n.span()
	for rest := lower; ; {
		var found bool
		_, rest, found = strings.Cut(rest, n.runDigits[:4])
		if !found {
			break
		}
		digits, ok := strings.CutPrefix(strings.TrimPrefix(rest, "-"), n.runDigits[4:])
		if !ok || len(digits) < seqDigits {
			continue
		}
		if seq, err := strconv.ParseUint(digits[:seqDigits], 16, 4*seqDigits); err == nil && int64(seq) < span+maxAhead {
			m.byID = append(m.byID, int64(seq))
		}
	}
	m.byKey = n.appendFound(m.byKey, n.keys, text)
	m.byOrder = n.appendFound(m.byOrder, n.orderKeys, text)
	eachUUID(lower, func(id envelope.UUID) {
		if o, found := n.originOf(id); found {
			m.byKey = append(m.byKey, o.seq)
		}
	})
}

// appendFound appends the messages that were due, and whose keys a text has.
func (n *Names) appendFound(seqs []int64, keys []func(string, func(int64)), text string) []int64 {
	for _, find := range keys {
		find(text, func(drillSeq int64) {
			seq, sent := n.seqOf[drillSeq]
			if n.seqOf == nil {
				seq = drillSeq
				sent = true
			}
			if sent && seq < n.span() {
				seqs = append(seqs, seq)
			}
		})
	}
	return seqs
}

func isNumber(typ string) bool {
	return slices.Contains([]string{"smallint", "integer", "bigint", "numeric", "real", "double precision"}, typ)
}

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
	idPattern *regexp.Regexp  // matches a whole id, for neutral.go
	runNumber string          // the value of {{run}}
	keys      []keyFinder     // for the business keys of single messages
	orderKeys []keyFinder     // for the keys that all messages of a customer order share
	span      func() int64    // returns a bound above every sequence number that was due
	order     writes.Order    // the drillSeq of each seq; nil unless this is a reference run
	seqOf     map[int64]int64 // the seq of each drillSeq; nil if order is

	mu sync.Mutex // guards uuids and older
	// The values of {{uuid}} that Learn has seen. To bound the memory, only two generations are kept.
	uuids, older map[envelope.UUID]origin
}

// keyFinder calls each for every message whose key is in the text.
type keyFinder func(text string, each func(drillSeq int64))

// origin is the message that has a UUID, and which of its UUIDs that is.
type origin struct {
	seq   int64
	index int32
}

const (
	// maxAhead is how far the sequence number of an id may exceed those that were due, since the members of a
	// distributed run report their messages late.
	maxAhead = 1 << 24
	// uuidGeneration is the size at which Names.uuids replaces Names.older, and starts again empty.
	uuidGeneration = 250_000
	seqDigits      = 10 // a message id ends with its sequence number, in this many hexadecimal digits
)

// NewNames returns the names of a run's messages. span returns a bound above every sequence number that
// was due. order is nil unless the run is a reference run.
func NewNames(run string, keys []envelope.Key, span func() int64, order writes.Order) *Names {
	id := envelope.Identity{Run: run}.UUID(time.Time{}) // any id of the run has the runDigits, in bytes 8 to 10
	n := &Names{runDigits: hex.EncodeToString(id[8:11]), runNumber: strconv.FormatInt(id.RunNumber(), 10), span: span, order: order}
	n.idPattern = regexp.MustCompile(`(?i)[0-9a-f]{8}-?[0-9a-f]{4}-?7[0-9a-f]{3}-?` + n.runDigits[:4] + `-?` + n.runDigits[4:] + `[0-9a-f]{10}`)
	if order != nil {
		n.seqOf = map[int64]int64{}
	}
	for seq, drillSeq := range order {
		n.seqOf[drillSeq] = int64(seq)
	}
	for _, k := range keys {
		if k.Distinctive() { // other keys could be mistaken for any number, such as a serial id
			n.keys = append(n.keys, k.Finder(run))
		}
	}
	return n
}

// AddOrderKeys adds the keys that all messages of a customer order share. If a commit has such a key, but no id or key
// of a single message, it counts for the order's first message.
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
			n.older = n.uuids
			n.uuids = map[envelope.UUID]origin{}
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

// eachUUID finds the UUIDs that {{uuid}}, {{uuid 4}} and {{uuid hex}} may have made. It searches for a mark at
// their third group, which starts with the version, and parses the text around each match:
//
//	xxxxxxxx-xxxx-8xxx-xxxx-xxxxxxxxxxxx  {{uuid}}
//	xxxxxxxx-xxxx-4595-xxxx-xxxxxxxxxxxx  {{uuid 4}}, with envelope.Version4Mark
func eachUUID(text string, each func(envelope.UUID)) {
	const length, markAt = 36, 13
	for _, mark := range [...]string{"-8", envelope.Version4Mark} {
		for from := markAt; from < len(text); from++ {
			i := strings.Index(text[from:], mark)
			if i < 0 {
				break
			}
			from += i
			start := from - markAt
			if start+length > len(text) {
				break
			}
			if id, ok := envelope.ParseUUID(text[start:][:length]); ok {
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
		isInLongerNumber := isHexAt(text, start-1) || isHexAt(text, start+length)
		if err == nil && hasUUIDVariant && !isInLongerNumber {
			each(id)
		}
	}
}

func isHexAt(text string, i int) bool {
	return i >= 0 && i < len(text) && strings.IndexByte("0123456789abcdef", text[i]) >= 0
}

// mentions are the messages that some values name.
type mentions struct{ byID, byKey, byOrder []int64 }

// best returns the messages, each once. Ids outrank keys, which a service may also make up itself. It leaves out
// byOrder, to which a Transaction falls back only if none of its rows names a message.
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

// findIn adds the messages that a text names. A value of {{uuid}} counts as a key.
func (n *Names) findIn(text string, m *mentions) {
	lower := strings.ToLower(text)
	span := n.span()
	// Look for the end of an id, RRRR-RRssssssssss (see runDigits), with or without the hyphen.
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
func (n *Names) appendFound(seqs []int64, keys []keyFinder, text string) []int64 {
	for _, find := range keys {
		find(text, func(drillSeq int64) {
			if seq, isInRun := n.seqInRun(drillSeq); isInRun && seq < n.span() {
				seqs = append(seqs, seq)
			}
		})
	}
	return seqs
}

// seqInRun returns the sequence number under which this run sends a message of the drill, if it sends it at all.
func (n *Names) seqInRun(drillSeq int64) (seq int64, isInRun bool) {
	if isReferenceRun := n.seqOf != nil; !isReferenceRun {
		return drillSeq, true
	}
	seq, isInRun = n.seqOf[drillSeq]
	return seq, isInRun
}

func isNumber(typ string) bool {
	return slices.Contains([]string{"smallint", "integer", "bigint", "numeric", "real", "double precision"}, typ)
}

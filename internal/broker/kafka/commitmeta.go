package kafka

import (
	"fmt"
	"strconv"
	"strings"
)

// commitMeta is the metadata of an offset commit, for the partition's next owner. The offset alone
// only shows that all earlier records are finished.
type commitMeta struct {
	deliveredUpTo int64          // records before this offset have been delivered
	done          []span         // finished ranges, sorted and not adjacent
	requeued      []requeueCount // unfinished records that were requeued, sorted
}

// span is the offset range [from, to).
type span struct{ from, to int64 }

// requeueCount counts how often a record was requeued.
type requeueCount struct {
	offset int64
	times  int
}

// maxMetaBytes keeps the metadata below offset.metadata.max.bytes (4096 by default), above which
// brokers reject the commit. Entries that do not fit are dropped, so their records are redelivered.
const maxMetaBytes = 4000

// encode formats the metadata as space-separated words: deliveredUpTo, "gap+length" for each
// finished range, and "offset*times" for each requeued record. Offsets are relative to the
// committed offset. A gap is the distance from the end of the previous range, or from the committed
// offset for the first.
func (m *commitMeta) encode(offset int64) string {
	var b strings.Builder
	b.WriteString(strconv.FormatInt(max(0, m.deliveredUpTo-offset), 10))
	add := func(word string) bool {
		if b.Len()+len(word) > maxMetaBytes {
			return false
		}
		b.WriteString(word)
		return true
	}
	end := offset
	for _, s := range m.done {
		if !add(fmt.Sprintf(" %d+%d", s.from-end, s.to-s.from)) {
			break
		}
		end = s.to
	}
	for _, r := range m.requeued {
		if !add(fmt.Sprintf(" %d*%d", r.offset-offset, r.times)) {
			break
		}
	}
	return b.String()
}

// parseCommitMeta is the inverse of encode. It returns the zero value for metadata from other
// clients.
func parseCommitMeta(offset int64, text string) (meta commitMeta) {
	words := strings.Fields(text)
	if len(words) == 0 {
		return commitMeta{}
	}
	delivered, err := strconv.ParseInt(words[0], 10, 64)
	if err != nil || delivered < 0 {
		return commitMeta{}
	}
	meta.deliveredUpTo = offset + delivered
	end := offset
	for _, word := range words[1:] {
		var a, b int64
		_, err := fmt.Sscanf(word, "%d+%d", &a, &b)
		isSpan := err == nil && a >= 0 && b > 0
		overflows := a+b <= 0 || end+a+b <= end
		if isSpan && !overflows {
			meta.done = append(meta.done, span{end + a, end + a + b})
			end += a + b
			continue
		}
		if _, err := fmt.Sscanf(word, "%d*%d", &a, &b); err != nil || a < 0 || b < 1 {
			return commitMeta{}
		}
		meta.requeued = append(meta.requeued, requeueCount{offset + a, int(b)})
	}
	return meta
}

// addFinished appends a finished range, which must follow all earlier ones.
func (m *commitMeta) addFinished(s span) {
	if last := len(m.done) - 1; last >= 0 && m.done[last].to == s.from {
		m.done[last].to = s.to
		return
	}
	m.done = append(m.done, s)
}

// lookup returns whether a record is finished, and its redelivery count. It discards earlier
// entries, so offsets must be looked up in ascending order.
func (m *commitMeta) lookup(offset int64) (done bool, redeliveries int) {
	for len(m.done) > 0 && m.done[0].to <= offset {
		m.done = m.done[1:]
	}
	for len(m.requeued) > 0 && m.requeued[0].offset < offset {
		m.requeued = m.requeued[1:]
	}
	if len(m.done) > 0 && m.done[0].from <= offset {
		return true, 0
	}
	if len(m.requeued) > 0 && m.requeued[0].offset == offset {
		redeliveries = m.requeued[0].times
	}
	if offset < m.deliveredUpTo { // delivered by an earlier owner, but never settled
		redeliveries++
	}
	return false, redeliveries
}

// countFinished returns the number of finished records past the committed offset.
func (m *commitMeta) countFinished() (total int64) {
	for _, s := range m.done {
		total += s.to - s.from
	}
	return total
}

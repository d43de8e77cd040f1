package recorder

import (
	"cmp"
	"slices"
	"time"

	"spillway/internal/result"
	"spillway/internal/result/journal"
	"spillway/internal/validate/account"
)

// maxEvents is the number of events in all timelines together, which bounds the size of their file.
const maxEvents = journal.MaxListed * 16

// limits are the numbers of events kept from the start and the end of each timeline.
type limits struct{ head, tail int }

// limitsFor shortens the timelines if there are many.
func limitsFor(listed int) limits {
	perTimeline := min(headLength+tailLength, maxEvents/max(1, listed))
	return limits{head: perTimeline - perTimeline/4, tail: perTimeline / 4}
}

// timeline collects the entries of a listed message.
type timeline struct {
	account.Exception
	due, confirmed *time.Duration
	head, tail     []entry
	omitted        int64 // entries between head and tail
}

// add appends an entry to the head until that is full, and then to the tail, which drops its oldest entry when full.
func (t *timeline) add(e entry, l limits) {
	if e.kind == confirmed && t.confirmed == nil {
		t.confirmed = new(e.at)
	}
	switch {
	case e.kind == due:
		t.due = new(e.at)
	case e.kind == omitted: // the shard has dropped entries here; a timeline has only one gap, so the tail joins it
		t.omitted += e.number + int64(len(t.tail))
		t.tail = t.tail[:0]
	case len(t.head) < l.head && t.omitted == 0:
		t.head = append(t.head, e)
	case len(t.tail) < l.tail:
		t.tail = append(t.tail, e)
	default:
		t.tail = append(slices.Delete(t.tail, 0, 1), e)
		t.omitted++
	}
}

// laterFaults returns the kinds of the faults that started after the message was due, and before
// its last event.
func (t *timeline) laterFaults(faults []result.Fault) []string {
	if t.due == nil {
		return nil
	}
	last := *t.due
	for _, e := range slices.Concat(t.head, t.tail) {
		last = max(last, e.at)
	}
	start := seconds(*t.due)
	atDue := journal.ActiveFaults(faults, start, start)
	return slices.DeleteFunc(journal.ActiveFaults(faults, start, seconds(last)), func(kind string) bool { return slices.Contains(atDue, kind) })
}

// events returns the timeline sorted by time. Entries are recorded out of order, because several
// goroutines report them and a service's completions (service.done) are polled.
func (t *timeline) events() []journal.Event {
	entries := slices.Concat(t.head, t.tail)
	if t.omitted > 0 {
		marker := entry{kind: omitted, number: t.omitted}
		for _, e := range t.head {
			marker.at = max(marker.at, e.at)
		}
		entries = slices.Insert(entries, len(t.head), marker)
	}
	slices.SortStableFunc(entries, func(a, b entry) int { return cmp.Compare(a.at, b.at) })
	events := make([]journal.Event, len(entries))
	for i := range entries {
		events[i] = entries[i].event()
	}
	return events
}

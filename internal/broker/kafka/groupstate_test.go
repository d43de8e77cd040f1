package kafka

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
)

// TestGroupState_neverCommitsUnfinishedRecords simulates consumers that join, work, lose partitions
// and die in a seeded random order. In the end all records must be finished and committed.
func TestGroupState_neverCommitsUnfinishedRecords(t *testing.T) {
	t.Parallel()
	for seed := range uint64(500) {
		w := newWorld(t, seed)
		for range 300 {
			w.step()
		}
		w.finish()
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

// world models a topic and its consumer group.
type world struct {
	*rand.Rand
	t       *testing.T
	now     time.Time
	limit   int64
	topic   []*log
	members []*member
}

// log is a partition at the broker.
type log struct {
	number int32
	given  []int  // delivery count of each record
	ended  []bool // whether it is finished
	offset int64  // committed offset; text is its metadata
	text   string
	owner  *member
}

// member is a consumer and its fetch positions.
type member struct {
	*groupState
	read map[*log]int64
	last uint64 // last delivery tag
}

func newWorld(t *testing.T, seed uint64) *world {
	t.Helper()
	w := &world{Rand: rand.New(rand.NewPCG(seed, 1)), t: t, now: time.Unix(1_700_000_000, 0), limit: topology.Unlimited}
	if seed%3 == 0 {
		w.limit = 2
	}
	for i := range 1 + w.IntN(3) {
		w.topic = append(w.topic, &log{number: int32(i), offset: noOffset})
	}
	return w
}

func (w *world) step() {
	w.now = w.now.Add(time.Duration(w.IntN(1000)) * time.Millisecond)
	if len(w.members) == 0 || (len(w.members) < 3 && w.IntN(20) == 0) {
		w.members = append(w.members, &member{groupState: newGroupState(1+w.IntN(8), w.limit), read: map[*log]int64{}})
	}
	l, m := w.topic[w.IntN(len(w.topic))], w.members[w.IntN(len(w.members))]
	switch w.IntN(12) {
	case 0, 1:
		for range w.IntN(6) {
			l.given, l.ended = append(l.given, 0), append(l.ended, false)
		}
	case 2:
		w.move(l, m)
	case 3, 4:
		w.poll(m)
	case 5, 6:
		w.take(m)
	case 7, 8, 9:
		w.settle(m)
	case 10:
		w.commit(m, w.IntN(4) > 0)
	default:
		if w.IntN(6) == 0 {
			w.die(m)
		}
	}
}

// move reassigns a partition. The previous owner may settle its deliveries before or after the
// move.
func (w *world) move(l *log, to *member) {
	if from := l.owner; from != nil {
		p := from.find("t", l.number)
		p.revoking = true
		for range w.IntN(6) {
			w.settle(from)
		}
		w.commit(from, true)
		from.drop([]*partition{p})
	}
	l.owner = to
	to.assign("t", l.number, l.offset, l.text)
	to.read[l] = max(0, l.offset)
}

func (w *world) poll(m *member) {
	for _, l := range w.topic {
		for n := w.IntN(5); l.owner == m && n > 0 && m.read[l] < int64(len(l.given)); n-- {
			due := time.Time{}
			if w.IntN(4) == 0 {
				due = w.now.Add(time.Second)
			}
			m.find("t", l.number).add(m.read[l], due, &broker.Delivery{Headers: envelope.Headers{Instance: int(l.number), Seq: m.read[l]}})
			m.read[l]++
		}
	}
}

func (w *world) take(m *member) {
	all, overLimit := m.groupState.takeDue(w.now)
	if n := m.open.Len(); n > m.prefetch {
		w.t.Errorf("%d deliveries are unsettled, with a prefetch of %d", n, m.prefetch)
	}
	for _, d := range all {
		given := &w.topic[d.Headers.Instance].given[d.Headers.Seq]
		if m.last++; d.Tag != m.last || d.DeliveryCount > *given || (w.limit >= 0 && int64(d.DeliveryCount) > w.limit) {
			w.t.Errorf("delivery %d of record %d has a delivery count of %d after %d deliveries", d.Tag, d.Headers.Seq, d.DeliveryCount, *given)
		}
		*given++
	}
	for _, at := range overLimit {
		w.end(at, w.IntN(2) == 0)
	}
}

// end finishes or requeues a record.
func (w *world) end(at recordRef, finished bool) {
	if !finished {
		at.partition.requeue(at.offset, w.now.Add(time.Duration(w.IntN(2))*time.Second))
		return
	}
	at.partition.finish(at.offset)
	if !at.partition.dropped { // otherwise the new owner finishes it
		w.topic[at.partition.number].ended[at.offset] = true
	}
}

func (w *world) settle(m *member) {
	multiple := w.IntN(5) == 0
	tag := max(0, int(m.last)+1-w.IntN(2*m.prefetch)) // may be the next tag, which is not open
	for _, at := range m.open.Take(uint64(tag), multiple) {
		w.end(at, multiple || w.IntN(4) > 0)
	}
}

// commit applies a member's commits. The response may be lost.
func (w *world) commit(m *member, answered bool) {
	for _, c := range m.commits() {
		l := w.topic[c.number]
		left := parseCommitMeta(c.offset, c.metadata)
		for _, s := range append([]span{{0, c.offset}}, left.done...) {
			if i := slices.Index(l.ended[s.from:s.to], false); i >= 0 {
				w.t.Errorf("committed offset %d with metadata %q, but record %d is not finished", c.offset, c.metadata, s.from+int64(i))
			}
		}
		if c.offset < l.offset {
			w.t.Errorf("the commit went back from %d to %d", l.offset, c.offset)
		}
		l.offset, l.text = c.offset, c.metadata
		if answered {
			c.changeCountAtCommit = c.changeCount
		}
	}
}

// die removes a consumer without a final commit.
func (w *world) die(m *member) {
	w.members = slices.DeleteFunc(w.members, func(one *member) bool { return one == m })
	for _, l := range w.topic {
		if l.owner == m {
			l.owner = nil
		}
	}
}

// finish has one consumer process the remaining records.
func (w *world) finish() {
	last := &member{groupState: newGroupState(5, w.limit), read: map[*log]int64{}}
	for _, l := range w.topic {
		w.move(l, last)
	}
	for range 1500 { // enough for every seed, or the checks below fail
		w.now = w.now.Add(time.Second)
		w.poll(last)
		w.take(last)
		w.settle(last)
	}
	w.commit(last, true)
	for _, l := range w.topic {
		if n := int64(len(l.given)); max(0, l.offset) != n || slices.Contains(l.ended, false) {
			w.t.Errorf("of %d records of partition %d, %d are committed in the end", n, l.number, l.offset)
		}
	}
	if again := last.commits(); len(again) > 0 {
		w.t.Errorf("%d commits are due although nothing has changed", len(again))
	}
}

func TestTakeDue_requeuedFirstWhenDue(t *testing.T) {
	t.Parallel()
	now := time.Unix(1_700_000_000, 0)
	h := newGroupState(1, topology.Unlimited)
	h.assign("t", 0, noOffset, "")
	for offset := range int64(3) {
		h.find("t", 0).add(offset, time.Time{}, &broker.Delivery{Headers: envelope.Headers{Seq: offset}})
	}
	next := func() int64 {
		t.Helper()
		all, _ := h.takeDue(now)
		if len(all) != 1 {
			return noOffset
		}
		return all[0].Headers.Seq
	}
	giveBack := func(due time.Time) {
		for _, at := range h.open.Take(^uint64(0), true) {
			at.partition.requeue(at.offset, due)
		}
	}
	if got := next(); got != 0 {
		t.Fatalf("first came %d", got)
	}
	giveBack(now)
	if got := next(); got != 0 {
		t.Errorf("after 0 was returned, %d came", got)
	}
	giveBack(now.Add(time.Second))
	if got := next(); got != 1 {
		t.Errorf("while 0 waits, %d came", got)
	}
	giveBack(now.Add(time.Minute))
	if got := next(); got != 2 {
		t.Errorf("while 0 and 1 wait, %d came", got)
	}
	giveBack(now.Add(time.Minute))
	if at, pending := h.nextDue(); !pending || !at.Equal(now.Add(time.Second)) {
		t.Errorf("next is due %v, %v", at, pending)
	}
	if got := next(); got != noOffset {
		t.Errorf("%d came before its time", got)
	}
	now = now.Add(time.Second)
	if got := next(); got != 0 {
		t.Errorf("at its time, %d came in place of 0", got)
	}
}

func TestTakeDue_oldestFirstAcrossPartitions(t *testing.T) {
	t.Parallel()
	now := time.Unix(1_700_000_000, 0)
	h := newGroupState(4, topology.Unlimited)
	for topic, since := range map[string][]int{"work": {1, 3, 5, 7}, "tier": {2, 4, 99}, "another tier": {6}} {
		h.assign(topic, 0, noOffset, "")
		for offset, second := range since {
			h.find(topic, 0).add(int64(offset), now.Add(time.Duration(second)*time.Second), &broker.Delivery{MessageID: strconv.Itoa(second)})
		}
	}
	got := ""
	for range 2 {
		all, _ := h.takeDue(now.Add(10 * time.Second))
		for _, d := range all {
			got += d.MessageID
		}
		h.open.Take(^uint64(0), true)
	}
	if got != "1234567" {
		t.Errorf("they came in the order %s", got)
	}
}

func TestThrottleFetches(t *testing.T) {
	t.Parallel()
	h := newGroupState(maxBufferedRecords, topology.Unlimited)
	h.assign("t", 3, noOffset, "")
	steered := func(pause, resume int) {
		t.Helper()
		if p, r := h.throttleFetches(); len(p["t"]) != pause || len(r["t"]) != resume {
			t.Errorf("paused are %v, resumed %v", p, r)
		}
	}
	for offset := range int64(maxBufferedRecords) {
		steered(0, 0)
		h.find("t", 3).add(offset, time.Time{}, &broker.Delivery{})
	}
	steered(1, 0)
	steered(0, 0)
	h.prefetch = maxBufferedRecords/2 - 1
	h.takeDue(time.Time{})
	steered(0, 0)
	h.prefetch++
	h.takeDue(time.Time{})
	steered(0, 1)
	steered(0, 0)
	for range 2 { // large records reach the byte limit first
		h.find("t", 3).add(h.find("t", 3).nextOffset, time.Time{}, &broker.Delivery{Body: make([]byte, maxBufferedBytes/2)})
	}
	steered(1, 0)
	h.prefetch = maxBufferedRecords + 1
	h.takeDue(time.Time{})
	steered(0, 1)
}

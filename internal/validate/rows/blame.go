package rows

import (
	"maps"
	"math"
	"slices"
)

// This file finds the messages that caused a difference.

// Blame says whether a difference has too much of an effect or too little, and of which messages.
type Blame struct {
	Repeated, Missing []int64 // sequence numbers; a message may be listed more than once
	// UnnamedRepeats and UnnamedMissing count the effects whose messages are unknown.
	UnnamedRepeats, UnnamedMissing int64
	// Writes and ReferenceWrites count the rows that differ, or for a column the commits that wrote them.
	Writes, ReferenceWrites int64
}

// HasRepeats reports whether the drill has more of the effect than the reference run, in some row.
func (b *Blame) HasRepeats() bool { return len(b.Repeated) > 0 || b.UnnamedRepeats > 0 }

// HasMissing reports whether the drill has less of the effect than the reference run, in some row.
func (b *Blame) HasMissing() bool { return len(b.Missing) > 0 || b.UnnamedMissing > 0 }

// AsMissing returns the blame for a difference that no repetition has caused. If messages are known to lack their
// effect, it blames only those. Otherwise each wrong value counts as the missing effect of an unknown message.
func (b *Blame) AsMissing() Blame {
	missing := Blame{Missing: b.Missing, Writes: b.Writes, ReferenceWrites: b.ReferenceWrites}
	if len(b.Missing) == 0 {
		missing.UnnamedMissing = b.UnnamedMissing + b.UnnamedRepeats + int64(len(b.Repeated))
	}
	return missing
}

// addSurplusOf blames an owner, which may be Unowned, for a surplus of effects. A negative surplus
// means that effects are missing.
func (b *Blame) addSurplusOf(owner, surplus int64) {
	switch {
	case owner == Unowned:
		b.UnnamedRepeats += max(surplus, 0)
		b.UnnamedMissing += max(-surplus, 0)
	case surplus > 0:
		b.Repeated = append(b.Repeated, owner)
	case surplus < 0:
		b.Missing = append(b.Missing, owner)
	}
}

// commitCounts counts the commits that wrote a column, by the message that owns them.
type commitCounts struct {
	byOwner    map[int64]int64
	total      int64
	hasBatches bool // some commits name several messages, so the number of commits varies by chance
}

func (w commitCounts) equals(other commitCounts) bool {
	return !w.hasBatches && !other.hasBatches && maps.Equal(w.byOwner, other.byOwner)
}

// countCommits counts the commits that wrote a column of the items.
func countCommits(items []*item, column string) commitCounts {
	counts := commitCounts{byOwner: map[int64]int64{}}
	type ownedCommit struct{ commit, owner int64 }
	seen := map[ownedCommit]bool{}
	for _, it := range items {
		for _, c := range it.changes {
			if id := (ownedCommit{int64(c.Commit), c.Owner}); !seen[id] && c.writesColumn(column) {
				seen[id] = true
				counts.hasBatches = counts.hasBatches || c.InBatch
				counts.byOwner[c.Owner]++
				counts.total++
			}
		}
	}
	return counts
}

// blameCommits blames the messages that wrote more or less often than in the reference run, and
// reports whether there are any. countable means that each message has the same number of commits
// in all reference runs; otherwise no message is blamed.
func (b *Blame) blameCommits(got, want commitCounts, countable bool) (found bool) {
	b.Writes += got.total
	b.ReferenceWrites += want.total
	hasBatches := got.hasBatches || want.hasBatches
	if !countable || hasBatches || got.equals(want) {
		return false
	}
	b.addSurplus(got.byOwner, want.byOwner)
	return true
}

func (b *Blame) addSurplus(got, want map[int64]int64) {
	surplus := maps.Clone(got)
	for owner, n := range want {
		surplus[owner] -= n
	}
	for _, owner := range slices.Sorted(maps.Keys(surplus)) {
		b.addSurplusOf(owner, surplus[owner])
	}
}

// blameSize counts a value that has moved further than in the reference run as a repeated effect, and any other
// as a missing effect. It names a message only if no other has written the items.
func (b *Blame) blameSize(movedFurther bool, items []*item) {
	surplus := int64(-1)
	if movedFurther {
		surplus = 1
	}
	b.addSurplusOf(soleOwner(items), surplus)
}

func soleOwner(items []*item) int64 {
	owners := map[int64]bool{}
	for _, it := range items {
		for _, c := range it.changes {
			owners[c.Owner] = true
		}
	}
	if len(owners) != 1 {
		return Unowned
	}
	return slices.Collect(maps.Keys(owners))[0]
}

// blameRows blames the messages behind a group that has more rows on one side. If all its rows are
// seeded, the effect is a deletion, so fewer rows mean a repeated effect.
func (b *Blame) blameRows(got, want []*item) {
	b.Writes += int64(len(got))
	b.ReferenceWrites += int64(len(want))
	all := slices.Concat(got, want)
	surplus := int64(len(got) - len(want))
	anyInserted := slices.ContainsFunc(all, func(it *item) bool { return !it.isSeeded() })
	if !anyInserted {
		b.addSurplusOf(Unowned, -surplus)
		return
	}
	gotBy := countByInserter(got)
	wantBy := countByInserter(want)
	var byMessage Blame
	byMessage.addSurplus(gotBy, wantBy)
	// Which message inserts a shared row is a matter of chance. So messages are named only if all that differ have
	// too many rows, or all have too few.
	if inOneDirection := byMessage.HasRepeats() != byMessage.HasMissing(); inOneDirection {
		b.addSurplus(gotBy, wantBy)
	} else {
		b.addSurplusOf(Unowned, surplus)
	}
}

func countByInserter(items []*item) map[int64]int64 {
	byOwner := map[int64]int64{}
	for _, it := range items {
		if !it.isSeeded() {
			byOwner[it.changes[0].Owner]++
		}
	}
	return byOwner
}

// distanceMoved returns how far a run has moved a field from the values that its rows had before. A
// number counts by its value, and any other text by its length.
func (t *table) distanceMoved(f *field, cells []cell) (size float64) {
	sum := func(atoms []atom) (n float64) {
		for _, a := range atoms {
			if a.isNumber {
				n += a.number
			} else {
				n += float64(1 + len(a.text)) // an empty text counts too
			}
		}
		return n
	}
	for _, c := range cells {
		var before []atom
		if text, found := c.before.columnText(f.column); found {
			before = splitValue(f.column, t.schema.Columns[f.column].Type, text)[f.fieldID]
		}
		size += math.Abs(sum(c.atoms) - sum(before))
	}
	return size
}

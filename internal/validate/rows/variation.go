package rows

import (
	"maps"
	"slices"
)

// Variation is how the rows of a service vary without a fault. A nil Variation knows of none.
type Variation struct {
	tables map[string]map[fieldID]behaviour
	pools  map[string]bool // see drawsFromPool
}

// behaviour is what reference runs have shown of a field. The zero value is Stable under the usual equality.
type behaviour struct {
	Stability
	equality *equality // nil for the usual one
}

// Stability is whether a field is the same in all reference runs.
type Stability uint8

// The stabilities. A difference in a Stable field proves the most, and one in noise proves nothing.
const (
	Stable  Stability = iota
	Ordered           // it is the same only if the messages come in the same order
	Varies            // it varies, but may be an effect
	noise             // it varies, and is not compared
)

func (variation *Variation) behaviourOf(table string, id fieldID) behaviour {
	if variation == nil {
		return behaviour{}
	}
	return variation.tables[table][id]
}

// isGenerated reports whether the values of a key differ in every run.
func (variation *Variation) isGenerated(key parentKey) bool {
	b := variation.behaviourOf(key.table, fieldID{column: key.column})
	isRandomUUIDOrTime := b.equality != nil // only those need an equality of their own
	return b.Stability == noise || isRandomUUIDOrTime
}

// Learn compares a reference run with a run of the same messages in reverse order. repeated is a
// further run in the forward order, or nil. With it, Learn can tell the fields that depend on the
// order from those that vary by chance.
func Learn(forward, reversed, repeated *State, rules *Rules) *Variation {
	v := &Variation{tables: map[string]map[fieldID]behaviour{}, pools: map[string]bool{}}
	for _, name := range tablesOf(forward, reversed) {
		t := newTable(name, reversed, forward, rules, nil)
		if t == nil {
			continue // it exceeds MaxFields, which Compare reports
		}
		found := t.learnBehaviours(t.findSerialNumbers())
		v.tables[name] = found
		v.pools[name] = t.drawsFromPool()
		if repeated == nil {
			continue
		}
		if again := newTable(name, repeated, forward, rules, nil); again != nil {
			v.tables[name] = again.refineWithRepeat(found)
		}
	}
	return v
}

func tablesOf(a, b *State) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a.Tables(), b.Tables()))))
}

// learnBehaviours completes found, which has the fields that are already known to vary, with the
// behaviours of the other fields.
func (t *table) learnBehaviours(found map[fieldID]behaviour) map[fieldID]behaviour {
	got, want := t.itemsBySide()
	if len(got) != len(want) { // the rows cannot be paired, so nothing can be learnt about their fields
		found[fieldID{part: rowCount}] = behaviour{Stability: Varies}
		return found
	}
	var inexact []*field // these cannot divide the groups, so they are compared last, when the groups are smallest
	for _, f := range t.fields {
		switch eq := t.usualEquality(f); {
		case found[f.fieldID].Stability != Stable: // already known to vary
		case f.part == times || !eq.isExact():
			inexact = append(inexact, f)
		case !f.isRandomSeededKey() && t.findMismatches(f, eq) == nil: // stable, which needs no entry in found
			t.divideGroups(f, eq)
		case f.hasUUID() && t.findMismatches(f, equality{masksUUIDs: true}) == nil:
			found[f.fieldID] = behaviour{equality: &equality{masksUUIDs: true}}
			t.divideGroups(f, equality{masksUUIDs: true})
		default:
			inexact = append(inexact, f)
		}
	}
	for _, f := range inexact {
		found[f.fieldID] = t.learnInexact(f)
	}
	// Compare blames a message by its number of commits to a column, unless that number varies even here.
	for _, column := range slices.Concat(t.effectColumns(), slices.Sorted(maps.Keys(t.updated))) {
		if !countCommits(got, column).equals(countCommits(want, column)) {
			found[fieldID{column: column, part: commits}] = behaviour{Stability: noise}
		}
	}
	return found
}

// learnInexact returns the behaviour of a field that could not be matched exactly. It tries the usual equality, and
// then compares the values as times relative to their run.
func (t *table) learnInexact(f *field) behaviour {
	asTimes := equality{unitsPerSecond: 1}
	if f.part != times {
		asTimes.unitsPerSecond = t.epochScale(f) // 0 unless its numbers look like Unix times
	}
	switch {
	case f.isRandomSeededKey():
		return behaviour{Stability: noise}
	case t.findMismatches(f, t.usualEquality(f)) == nil:
		return behaviour{}
	case asTimes.comparesTimes() && t.findMismatches(f, asTimes) == nil:
		return behaviour{equality: &asTimes}
	default:
		return t.varyingBehaviour(f)
	}
}

// isRandomSeededKey reports whether a field is a key of seeded rows for which the two runs share no
// value, as when setup.sql generates it at random. A comparison would not show that, since addRows
// gives each side the seeded rows of the other.
func (f *field) isRandomSeededKey() bool {
	if f.part != seededKey {
		return false
	}
	runOf := map[atom]*Run{}
	for _, c := range f.cells {
		first := runOf[c.atoms[0]]
		isInBothRuns := first != nil && first != c.run
		if isInBothRuns {
			return false
		}
		runOf[c.atoms[0]] = c.run
	}
	return true
}

func (f *field) hasUUID() bool {
	return f.anyAtom(func(a atom) bool { return uuidPattern.MatchString(a.key + a.text) })
}

// varyingBehaviour returns the behaviour of a field that varies between reference runs. The field
// is noise only if it cannot be an effect. A number that is updated in place may have lost an
// update, and a field that names messages shows which of them have a row.
func (t *table) varyingBehaviour(f *field) behaviour {
	inPlace := t.updated[f.column] && f.part == content && f.allAtoms(isNumeric)
	identifiesListedRow := f.namesMessage && f.identifiesRow && t.rules.Lists(t.name, "")
	mayBeEffect := f.isEffect || inPlace || identifiesListedRow
	if f.part != layout && mayBeEffect {
		return behaviour{Stability: Varies}
	}
	return behaviour{Stability: noise}
}

// findSerialNumbers returns the fields that rise from one new row to the next in both runs, although their orders
// are opposite. They are serial numbers that the catalog does not show, and a rollback leaves gaps in them.
func (t *table) findSerialNumbers() map[fieldID]behaviour {
	// Concurrent handlers commit some numbers late, so falls are allowed, but each cancels risesPerFall rises.
	const minRises = 3
	const risesPerFall = 4
	found := map[fieldID]behaviour{}
	for _, f := range t.fields {
		if f.part != content || t.updated[f.column] || !f.allAtoms(isInteger) {
			continue
		}
		netRises := map[bool]int{} // by item.isGot
		for i := 1; i < len(f.cells); i++ {
			a := f.cells[i-1]
			b := f.cells[i]
			switch {
			case a.isGot != b.isGot || a.isSeeded() || b.isSeeded(): // only two new rows of the same run count
			case a.atoms[0].number < b.atoms[0].number:
				netRises[a.isGot]++
			case a.atoms[0].number > b.atoms[0].number:
				netRises[a.isGot] -= risesPerFall
			}
		}
		if min(netRises[true], netRises[false]) >= minRises {
			found[f.fieldID] = t.varyingBehaviour(f)
		}
	}
	return found
}

// refineWithRepeat corrects the behaviours that a reversed run has shown. t compares two runs in
// the same order, so a field that varied in the reversed run and is stable here becomes Ordered.
func (t *table) refineWithRepeat(reversed map[fieldID]behaviour) map[fieldID]behaviour {
	knownNoise := maps.Clone(reversed)
	maps.DeleteFunc(knownNoise, func(_ fieldID, b behaviour) bool { return b.Stability != noise })
	found := t.learnBehaviours(knownNoise)
	rowCountIsStable := found[fieldID{part: rowCount}].Stability == Stable // otherwise no field was compared
	for id, inReverse := range reversed {
		switch inRepeat := found[id]; {
		case inRepeat.Stability != Stable: // it varies even in the same order
		case inReverse.Stability == Varies && rowCountIsStable:
			found[id] = behaviour{Ordered, inRepeat.equality}
		case inRepeat.equality == nil: // the repeat has shown nothing new
			found[id] = inReverse
		}
	}
	return found
}

// drawsFromPool reports whether each message takes the next free seeded row, such as a seat. The sign is that most
// rows go to another message in the reversed run. After a rollback, a sound service may then take different rows.
func (t *table) drawsFromPool() bool {
	takenBy := map[string]int64{}
	sameOwner := 0
	otherOwner := 0
	for _, s := range []*State{t.got, t.want} {
		for _, r := range s.tables[t.name] {
			owner := r.changes[0].Owner
			isByAnother := func(c *Change) bool { return c.Owner != owner }
			isTakenByOneMessage := r.isSeeded() && owner != Unowned && !slices.ContainsFunc(r.changes, isByAnother)
			if !isTakenByOneMessage {
				continue
			}
			switch first, taken := takenBy[t.seedID(r)]; {
			case s == t.got: // the first pass records the owners, and the second compares them
				takenBy[t.seedID(r)] = owner
			case taken && first == owner:
				sameOwner++
			case taken:
				otherOwner++
			}
		}
	}
	return otherOwner > sameOwner
}

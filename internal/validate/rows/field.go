package rows

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
)

// field has the values of one fieldID on both sides of a comparison.
type field struct {
	fieldID
	cells []cell // one for each item that has the field, in the order of the items

	namesMessage  bool // some of its values name a message
	identifiesRow bool
	isEffect      bool
	rank          int // lower ranks are compared first
}

// cell holds the values (atoms) of one field in one row (item). Rows that agree in all fields so
// far form a group.
type cell struct {
	*item
	atoms []atom
}

func (f *field) allAtoms(test func(atom) bool) bool {
	return !slices.ContainsFunc(f.cells, func(c cell) bool {
		return slices.ContainsFunc(c.atoms, func(a atom) bool { return !test(a) })
	})
}

// distinctTexts returns the texts on each side.
func (f *field) distinctTexts() (got, want map[string]bool) {
	got = map[string]bool{}
	want = map[string]bool{}
	for _, c := range f.cells {
		side := want
		if c.isGot {
			side = got
		}
		for _, a := range c.atoms {
			side[a.text] = true
		}
	}
	return got, want
}

// equality is how the values of a field are compared. The zero value wants identical texts.
type equality struct {
	masksUUIDs     bool    // UUIDs that only one run has are random, and all count as equal
	maxError       float64 // relative, for floating-point numbers
	unitsPerSecond float64 // set for times that are compared relative to their run; otherwise 0
}

func (eq equality) isExact() bool { return eq.maxError == 0 && eq.unitsPerSecond == 0 }

// Floating-point sums depend on the order of the additions. These relative errors allow for that.
const maxErrorOfDouble, maxErrorOfReal = 1e-9, 1e-4

// usualEquality returns how a field is compared until reference runs show that it needs a weaker equality.
func (t *table) usualEquality(f *field) equality {
	typ := strings.TrimSuffix(t.schema.Columns[f.column].Type, "[]")
	isExactNumber := func(a atom) bool { return isInteger(a) || !longFraction.MatchString(a.text) }
	switch {
	case f.part == times:
		got, want := f.distinctTexts()
		for text := range got {
			if want[text] { // a time that both runs have is fixed, and is compared exactly
				return equality{}
			}
		}
		return equality{unitsPerSecond: 1}
	case f.part != content || typ == "numeric" || f.identifiesRow || !f.allAtoms(isNumeric):
		return equality{}
	case typ == "real":
		return equality{maxError: maxErrorOfReal}
	case typ == "double precision" || !f.allAtoms(isExactNumber):
		return equality{maxError: maxErrorOfDouble}
	default:
		return equality{}
	}
}

// mismatch has the cells of a field in a group whose two sides differ.
type mismatch struct {
	group     int
	got, want []cell
}

// findMismatches compares a field within each group.
func (t *table) findMismatches(f *field, eq equality) (found []mismatch) {
	groups := map[int]*mismatch{}
	for _, c := range f.cells {
		if c.reported {
			continue
		}
		if groups[c.group] == nil {
			groups[c.group] = &mismatch{group: c.group}
		}
		if m := groups[c.group]; c.isGot {
			m.got = append(m.got, c)
		} else {
			m.want = append(m.want, c)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(groups)) {
		if m := groups[id]; !t.sidesAgree(m, eq) {
			found = append(found, *m)
		}
	}
	return found
}

func (t *table) sidesAgree(m *mismatch, eq equality) bool {
	if !eq.isExact() {
		got, want := withoutCommon(pointsOf(m.got, eq), pointsOf(m.want, eq))
		return slices.EqualFunc(got, want, func(a, b point) bool { return t.withinTolerance(a, b, eq) })
	}
	surplus := map[string]int{}
	for _, c := range m.got {
		surplus[t.canonicalText(c, eq)]++
	}
	for _, c := range m.want {
		surplus[t.canonicalText(c, eq)]--
	}
	return !slices.ContainsFunc(slices.Collect(maps.Values(surplus)), func(n int) bool { return n != 0 })
}

// canonicalText returns a text that equal cells share. The atoms of a cell are a multiset.
func (t *table) canonicalText(c cell, eq equality) string {
	if len(c.atoms) == 1 && !eq.masksUUIDs {
		return c.atoms[0].key + c.atoms[0].text
	}
	texts := make([]string, len(c.atoms))
	for i, a := range c.atoms {
		texts[i] = a.key + a.text
		if eq.masksUUIDs {
			texts[i] = uuidPattern.ReplaceAllStringFunc(texts[i], t.maskUnsharedUUID)
		}
	}
	slices.Sort(texts)
	return strings.Join(texts, "\x00,")
}

func (t *table) maskUnsharedUUID(id string) string {
	if id = strings.ToLower(id); t.got.hasUUID(id) && t.want.hasUUID(id) {
		return id
	}
	return "<uuid>"
}

// divideGroups splits each group by the values of a field, so that later fields are compared only
// among the rows that agree in this one.
func (t *table) divideGroups(f *field, eq equality) {
	type subgroup struct {
		group int
		text  string
	}
	const maxLabelParts = 2 // values in the label that identifies a row for the user
	isReadable := f.part != layout && !eq.masksUUIDs
	ids := map[subgroup]int{}
	for _, c := range f.cells {
		s := subgroup{c.group, t.canonicalText(c, eq)}
		if ids[s] == 0 {
			t.lastGroup++
			ids[s] = t.lastGroup
		}
		c.group = ids[s]
		alreadyInLabel := len(c.label) > 0 && c.label[0].name == f.column+f.path // a key, and then the row that it refers to
		refinesLabel := f.identifiesRow && len(c.label) < maxLabelParts
		fitsLabel := len(c.label) == 0 || refinesLabel
		if isReadable && !alreadyInLabel && fitsLabel {
			c.label = append(c.label, labelPart{f.column + f.path, cellsText([]cell{c})})
		}
	}
}

// point is an atom that is compared with a tolerance.
type point struct {
	atom
	run   *Run
	value float64 // the number, or for a time the seconds from the middle of its run
}

func pointsOf(cells []cell, eq equality) (points []point) {
	for _, c := range cells {
		for _, a := range c.atoms {
			p := point{a, c.run, a.number}
			if eq.unitsPerSecond != 0 {
				p.value = c.run.sinceMiddle(a.number / eq.unitsPerSecond)
			}
			points = append(points, p)
		}
	}
	slices.SortFunc(points, func(a, b point) int { return cmp.Or(strings.Compare(a.key, b.key), cmp.Compare(a.value, b.value)) })
	return points
}

// withoutCommon removes the points that are identical on both sides.
func withoutCommon(got, want []point) (onlyGot, onlyWant []point) {
	without := func(points, others []point) []point {
		left := map[atom]int{}
		for _, p := range others {
			left[p.atom]++
		}
		return slices.DeleteFunc(slices.Clone(points), func(p point) bool {
			left[p.atom]--
			return left[p.atom] >= 0
		})
	}
	return without(got, want), without(want, got)
}

func (t *table) withinTolerance(a, b point, eq equality) bool {
	switch {
	case a.key != b.key || !a.isNumber || !b.isNumber:
		return false
	case eq.unitsPerSecond == 0:
		return math.Abs(a.value-b.value) <= eq.maxError*max(math.Abs(a.value), math.Abs(b.value), 1)
	case a.run.isPeriodStart(a.number/eq.unitsPerSecond) && b.run.isPeriodStart(b.number/eq.unitsPerSecond):
		return true // both may be truncated, as by date_trunc
	default:
		return math.Abs(a.value-b.value) <= timeTolerance(t.got.run, t.want.run).Seconds()
	}
}
